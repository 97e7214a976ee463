/* A dqlite node with the default settings. Node 1 bootstraps the cluster. Usage: server NUMBER ADDRESS DATA */

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <dqlite.h>

int main(int argc, char **argv) {
    if (argc != 4) {
        fprintf(stderr, "usage: server NUMBER ADDRESS DATA\n");
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);

    dqlite_node *node;
    if (dqlite_node_create(strtoull(argv[1], NULL, 10), argv[2], argv[3], &node) != 0) {
        fprintf(stderr, "cannot create the node\n");
        return 1;
    }
    if (dqlite_node_set_bind_address(node, argv[2]) != 0 || dqlite_node_start(node) != 0) {
        fprintf(stderr, "cannot start the node: %s\n", dqlite_node_errmsg(node));
        return 1;
    }
    for (;;) {
        pause();
    }
}
