package io.skep.api.engine;

import io.skep.api.http.Call;
import io.skep.api.http.DuplexStream;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.EndpointSettings;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Joins a request's connection to a TCP port of a container. A Skep extension. It connects from inside the container's
 * network namespace, and only to the container's own addresses.
 */
public final class PortForwardEndpoint {
    private static final Logger LOG = LoggerFactory.getLogger(PortForwardEndpoint.class);
    private static final int CONNECT_TIMEOUT_MILLIS = 5000;
    private static final int BUFFER_BYTES = 32 << 10;

    private final EngineProvider engineProvider;

    public PortForwardEndpoint(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.addHijacking("POST", "/containers/{id}/forward", this::forward);
    }

    private Reply forward(Call call) {
        String text = call.query("port");
        int port = text.matches("[0-9]{1,5}") ? Integer.parseInt(text) : 0;
        if (port < 1 || port > 65535) {
            throw new ApiException(400, "invalid port \"" + text + "\": expected a number from 1 to 65535");
        }
        Container container = engineProvider.containers().require(call.path("id"));
        return new Reply.Hijacked(stream -> {
            try (Socket socket = connect(container, port)) {
                InputStream input = socket.getInputStream();
                stream.onEnd(() -> close(socket));
                stream.begin("application/octet-stream");
                Thread.ofVirtual().name("port-forward").start(() -> send(stream, socket));
                byte[] buffer = new byte[BUFFER_BYTES];
                for (int count = input.read(buffer); count >= 0; count = input.read(buffer)) {
                    stream.write(Arrays.copyOf(buffer, count));
                }
            }
        });
    }

    private static Socket connect(Container container, int port) throws IOException {
        ContainerRecord record = container.record();
        if (record.getState().getPid() == 0 || container.isCleaningUp()) {
            throw new ApiException(409, "container " + record.getName() + " is not running");
        }
        NetworkNamespace namespace =
                NetworkNamespace.at(Path.of("/proc/" + record.getState().getPid() + "/ns/net"));
        List<InetAddress> addresses = Stream.concat(
                        Stream.of("127.0.0.1", "::1"),
                        record.getEndpointsMap().values().stream().map(EndpointSettings::getIpAddress))
                .filter(address -> !address.isEmpty())
                .map(InetAddress::ofLiteral)
                .toList();
        // The JDK probes the network stack for its first socket, which must not happen in a container's namespace.
        SocketChannel.open().close();
        for (InetAddress address : addresses) {
            Socket socket = namespace.run(SocketChannel::open).socket();
            try {
                socket.setTcpNoDelay(true);
                socket.connect(new InetSocketAddress(address, port), CONNECT_TIMEOUT_MILLIS);
                return socket;
            } catch (IOException | IllegalArgumentException e) {
                close(socket);
            }
        }
        throw new ApiException(
                502, "nothing accepts connections on port " + port + "/tcp of container " + record.getName());
    }

    private static void send(DuplexStream stream, Socket socket) {
        try {
            for (byte[] piece = stream.read(); piece != null; piece = stream.read()) {
                socket.getOutputStream().write(piece);
            }
            socket.shutdownOutput();
        } catch (IOException | InterruptedException e) {
            LOG.debug("api: input of a forwarded port ended: {}", e.getMessage());
        }
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException _) {
            // The socket is released even if closing fails.
        }
    }
}
