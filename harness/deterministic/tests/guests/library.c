// Code that makes no system call, and whose behaviour would still differ between runs.

#include <pthread.h>
#include <unistd.h>

static volatile int is_set;
static int iterations;

static void *set_later(void *unused) {
  usleep(20000);
  is_set = 1;
  return unused;
}

static void start_thread(void) {
  pthread_t thread;
  pthread_create(&thread, NULL, set_later, NULL);
}

int wait_for_thread(void) {
  start_thread();
  while (!is_set) __builtin_ia32_pause();
  return is_set;
}

// The registers of this loop recur, but its memory does not.
int count_while_waiting(void) {
  start_thread();
  while (!is_set) __sync_fetch_and_add(&iterations, 1);
  return iterations;
}

int wait_with_backoff(void) {
  start_thread();
  while (!is_set)
    for (int i = 0; i < 128; i++) __builtin_ia32_pause();
  return is_set;
}

void wait_forever(void) {
  while (!is_set) continue;
}

// This does not ask cpuid whether the instructions exist.
int hardware_random(void) {
  unsigned first, second;
  __asm__ volatile("1: rdrand %0; jnc 1b; 2: rdseed %1; jnc 2b" : "=r"(first), "=r"(second));
  return first ^ second;
}
