package io.skep.network.service;

import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetworkNamespace;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Network namespaces that act as hosts and containers, with servers that report their name and the client's address.
 */
final class TestNamespaces implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 5_000;

    /** The kernel completes a handshake between namespaces within the call. */
    private static final int DROPPED_MILLIS = 200;

    private final Path directory;
    private final Map<String, NetworkNamespace> machines = new LinkedHashMap<>();
    private final List<AutoCloseable> servers = new ArrayList<>();

    TestNamespaces(Path directory) {
        this.directory = directory;
    }

    NetworkNamespace get(String name) throws IOException {
        NetworkNamespace there = machines.get(name);
        if (there == null) {
            there = NetworkNamespace.create(directory.resolve(name));
            machines.put(name, there);
        }
        return there;
    }

    /** Runs a command, split at spaces, and returns its output. */
    String run(String machine, String command) throws IOException {
        return get(machine).run(() -> {
            Process process = new ProcessBuilder(command.split(" ", -1))
                    .redirectErrorStream(true)
                    .redirectInput(new File("/dev/null"))
                    .start();
            String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            process.onExit().join();
            if (process.exitValue() != 0) {
                throw new IOException(command + ": " + said);
            }
            return said;
        });
    }

    void nft(String machine, String rules) throws IOException {
        var _ = NamespaceCommands.run(get(machine), rules, "nft", "-f", "-");
    }

    /** Whether a connection attempt gets no reply at all. */
    boolean isDropped(String from, String address, int port) throws IOException {
        try (Socket socket = get(from).run(() -> {
            Socket made = new Socket();
            made.bind(null);
            return made;
        })) {
            socket.connect(new InetSocketAddress(InetAddress.ofLiteral(address), port), DROPPED_MILLIS);
            return false;
        } catch (SocketTimeoutException e) {
            return true;
        }
    }

    void bridge(String machine, String name, String... addresses) throws IOException {
        run(machine, "ip link add " + name + " type bridge");
        for (String address : addresses) {
            run(machine, "ip address add " + address + " dev " + name);
        }
        run(machine, "ip link set " + name + " up");
    }

    /** Connects a namespace to a bridge in another one. */
    void plug(String machine, String link, String address, String to, String bridge) throws IOException {
        String other = link + "-" + machine;
        Path file = directory.resolve(machine);
        var _ = get(machine);
        run(to, "ip link add " + other + " type veth peer name " + link + " netns " + file);
        run(to, "ip link set " + other + " master " + bridge + " up");
        run(to, "bridge link set dev " + other + " hairpin on");
        run(machine, "ip address add " + address + " dev " + link);
        run(machine, "ip link set " + link + " up");
    }

    /**
     * Starts servers that send their name and the client's address for each TCP connection and UDP packet. The TCP
     * server then echoes each line.
     */
    void serve(String machine, int port) throws IOException {
        ServerSocket stream = get(machine).run(() -> new ServerSocket(port));
        DatagramSocket packets = get(machine).run(() -> new DatagramSocket(port));
        servers.add(stream);
        servers.add(packets);
        Thread.ofPlatform().daemon().start(() -> {
            while (!stream.isClosed()) {
                try {
                    Socket socket = stream.accept();
                    Thread.ofPlatform().daemon().start(() -> answer(machine, socket));
                } catch (IOException e) {
                    return;
                }
            }
        });
        Thread.ofPlatform().daemon().start(() -> {
            while (true) {
                try {
                    DatagramPacket packet = new DatagramPacket(new byte[100], 100);
                    packets.receive(packet);
                    packet.setData(
                            (machine + " " + packet.getAddress().getHostAddress()).getBytes(StandardCharsets.UTF_8));
                    packets.send(packet);
                } catch (SocketException e) {
                    return;
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        });
    }

    private static void answer(String machine, Socket socket) {
        try (socket) {
            BufferedReader in =
                    new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            String line = machine + " " + socket.getInetAddress().getHostAddress();
            while (line != null) {
                socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
                line = in.readLine();
            }
        } catch (IOException e) {
            // The client is gone.
        }
    }

    /** A TCP connection to a test server. */
    static final class Connection implements AutoCloseable {
        private final Socket socket;
        private final BufferedReader in;

        /** The greeting: the server's name and the client address that it saw. */
        final String first;

        private Connection(Socket socket) throws IOException {
            this.socket = socket;
            this.in = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            this.first = in.readLine();
        }

        /** Waits for a line without sending anything. */
        String read() throws IOException {
            return in.readLine();
        }

        String exchange(String line) throws IOException {
            socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
            return in.readLine();
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    Connection connect(String from, String address, int port) throws IOException {
        return get(from).run(() -> {
            Socket socket = new Socket();
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.connect(new InetSocketAddress(InetAddress.ofLiteral(address), port), TIMEOUT_MILLIS);
            return new Connection(socket);
        });
    }

    /** Opens a connection, and returns the server's name and the client address that it saw. */
    String request(String from, String address, int port) throws IOException {
        try (Connection connection = connect(from, address, port)) {
            return connection.first;
        }
    }

    DatagramSocket datagrams(String from) throws IOException {
        return get(from).run(() -> {
            DatagramSocket socket = new DatagramSocket(0);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            return socket;
        });
    }

    static void send(DatagramSocket socket, String address, int port) throws IOException {
        socket.send(new DatagramPacket(new byte[1], 1, InetAddress.ofLiteral(address), port));
    }

    static String request(DatagramSocket socket, String address, int port) throws IOException {
        send(socket, address, port);
        DatagramPacket answer = new DatagramPacket(new byte[100], 100);
        socket.receive(answer);
        if (!answer.getAddress().equals(InetAddress.ofLiteral(address))) {
            throw new IOException("the answer comes from " + answer.getAddress());
        }
        return new String(answer.getData(), 0, answer.getLength(), StandardCharsets.UTF_8);
    }

    @Override
    public void close() throws Exception {
        for (AutoCloseable server : servers) {
            server.close();
        }
        for (String name : machines.keySet()) {
            NetworkNamespace.delete(directory.resolve(name));
        }
    }
}
