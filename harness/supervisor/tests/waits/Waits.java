import java.net.*;
import java.nio.channels.Selector;
import java.util.concurrent.*;

/** Waits for the given milliseconds in each way that the standard library offers, and prints how long each took. */
public class Waits {
    interface Wait {
        void run() throws Exception;
    }

    static void measure(String name, Wait wait) throws Exception {
        long start = System.nanoTime();
        try {
            wait.run();
        } catch (SocketTimeoutException | TimeoutException expected) {
        }
        System.out.println(name + " " + (System.nanoTime() - start + 999_999) / 1_000_000);
    }

    public static void main(String[] arguments) throws Exception {
        int ms = Integer.parseInt(arguments[0]);
        Object monitor = new Object();
        Selector selector = Selector.open();
        ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        listener.setSoTimeout(ms);
        System.out.println("ready");
        measure("sleep", () -> Thread.sleep(ms));
        measure("wait", () -> { synchronized (monitor) { monitor.wait(ms); } });
        measure("poll", () -> new LinkedBlockingQueue<>().poll(ms, TimeUnit.MILLISECONDS));
        measure("future", () -> new CompletableFuture<>().get(ms, TimeUnit.MILLISECONDS));
        measure("select", () -> selector.select(ms));
        measure("accept", listener::accept);
        Socket socket = new Socket(listener.getInetAddress(), listener.getLocalPort());
        socket.setSoTimeout(ms);
        measure("read", () -> socket.getInputStream().read());
    }
}
