/// A Java service that is slow to start, for `raftbench standby`.
///
/// The benchmark uses it to measure how much it helps to start the service on the followers in
/// advance.
///
/// The start is slow because the JVM first compiles the source code, and the service then fills a
/// cache before it begins to listen.
enum JavaService {
    /// Returns the `raftd` arguments that run the service with a cache of the given size.
    ///
    /// The working directory must be the cluster's directory, which holds the source file.
    static func command(megabytes: Int) -> [String] {
        [
            "--", "java", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx\(megabytes * 2 + 64)m",
            fileName, "\(megabytes)",
        ]
    }

    static let fileName = "Service.java"

    /// The source code of the service.
    ///
    /// The service listens on the Unix socket `service-ID`, and answers every request with its term
    /// and its process id.
    static let source = #"""
        import java.net.*;
        import java.nio.*;
        import java.nio.channels.*;
        import java.nio.file.*;
        import java.util.*;

        public class Service {
            static final Map<Integer, byte[]> cache = new HashMap<>();

            public static void main(String[] arguments) throws Exception {
                Random random = new Random();
                for (int key = 0; key < Integer.parseInt(arguments[0]) * 256; key++) {
                    random.nextBytes(cache.computeIfAbsent(key, k -> new byte[4096]));
                }
                // A request to itself loads the classes that the first client needs.
                try (ServerSocketChannel rehearsal = listen("rehearsal-" + System.getenv("RAFT_ID"));
                        SocketChannel client = SocketChannel.open(rehearsal.getLocalAddress())) {
                    client.write(ByteBuffer.wrap("GET / HTTP/1.0\r\n\r\n".getBytes()));
                    answer(rehearsal, digits("{0}"));
                }
                String term = lead();
                ServerSocketChannel listener = listen("service-" + System.getenv("RAFT_ID"));
                while (true) answer(listener, term);
            }

            static String lead() throws Exception {
                var address = UnixDomainSocketAddress.of(System.getenv("RAFT_SOCKET"));
                try (SocketChannel socket = SocketChannel.open(address)) {
                    socket.write(ByteBuffer.wrap("POST /lead HTTP/1.0\r\n\r\n".getBytes()));
                    String reply = new String(Channels.newInputStream(socket).readAllBytes());
                    if (!reply.startsWith("HTTP/1.1 200")) System.exit(77);
                    return digits(reply);
                }
            }

            static String digits(String reply) {
                return reply.substring(reply.indexOf('{')).replaceAll("[^0-9]", "");
            }

            static ServerSocketChannel listen(String path) throws Exception {
                Files.deleteIfExists(Path.of(path));
                return ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                    .bind(UnixDomainSocketAddress.of(path));
            }

            static void answer(ServerSocketChannel listener, String term) throws Exception {
                try (SocketChannel client = listener.accept()) {
                    client.read(ByteBuffer.allocate(4096));
                    String body = term + " " + ProcessHandle.current().pid();
                    String head = "HTTP/1.1 200 OK\r\nContent-Length: " + body.length() + "\r\n\r\n";
                    client.write(ByteBuffer.wrap((head + body).getBytes()));
                }
            }
        }

        """#
}
