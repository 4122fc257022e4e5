package io.skep.cli;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import java.util.Map;
import java.util.function.BooleanSupplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.TrustManager;

/**
 * Stands in for the daemon in {@link ClientTraining}.
 *
 * @param host the value for {@code --host}
 */
record TrainingServer(String host, Closeable listener) implements Closeable {
    private static final String STATUS = """
            {"Healthy": true, "Quorum": {"Available": true, "Managers": 1, "Reachable": 1, "Leader": "oak"},
             "Nodes": {"Ready": 1, "Total": 1}, "Services": {"Healthy": 1, "Total": 1},
             "Findings": [{"Severity": "warning", "Message": "text", "Details": ["text"], "Hints": [{"Text": "text"}]}],
             "Notices": [{"Message": "text"}]}""";

    private static final String SERVICES = """
            [{"ID": "s", "Spec": {"Name": "web"}}, {"ID": "a", "Spec": {"Name": "shop_app", "Mode": {"Replicated": {}},
             "Labels": {"com.docker.stack.image": "nginx:1"}, "TaskTemplate": {"ContainerSpec": {"Image": "nginx:1"}}}}]""";
    private static final String DEPLOYMENT = """
            {"ID": "d", "Stack": "shop", "Plain": true, "Phase": "starting", "StartedAt": "2026-01-01T00:00:00.1Z",
             "Services": ["shop_app"], "Applied": ["shop_app"]}""";
    private static final String PROGRESS = """
            {"Services": [{"Name": "shop_app", "Started": true, "Ready": true}]}""";
    private static final Map<String, String> FOR_DEPLOYMENT = Map.of(
            StackRoutes.CHECK.pattern(), "{\"Services\": [{\"Changed\": true}]}",
            DeploymentRoutes.START.at("shop").path(), DEPLOYMENT,
            DeploymentRoutes.INSPECT.at("d").path(), DEPLOYMENT,
            DeploymentRoutes.PROGRESS.at("shop").path(), PROGRESS);
    private static final String TASKS = """
            [{"ID": "t", "Slot": 1, "NodeID": "n", "DesiredState": "running", "CreatedAt": "2026-01-01T00:00:00.1Z",
              "Status": {"State": "running", "ContainerStatus": {"ContainerID": "c"}}}]""";
    private static final String EXEC = """
            {"Id": "e", "ExitCode": 0}""";
    private static final String LOGS = """
            {"Sources": ["web.1"], "CaughtUp": true}
            {"Source": "web.1", "Text": "text"}""";

    @FunctionalInterface
    private interface Acceptor {
        void serveNext() throws IOException;
    }

    static TrainingServer onSocket(Path path) throws IOException {
        ServerSocketChannel listener =
                ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(UnixDomainSocketAddress.of(path));
        serveWhile(listener::isOpen, () -> {
            SocketChannel client = listener.accept();
            serve(client, Channels.newInputStream(client), Channels.newOutputStream(client));
        });
        return new TrainingServer("unix://" + path, listener);
    }

    static TrainingServer withTls(TlsMaterial material) throws IOException, GeneralSecurityException {
        TlsIdentity identity = new TlsIdentity(material, InstantSource.system());
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {identity.keyManager()}, new TrustManager[] {identity.clientTrust()}, null);
        SSLServerSocket listener = (SSLServerSocket)
                context.getServerSocketFactory().createServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"));
        SSLParameters parameters = listener.getSSLParameters();
        parameters.setNeedClientAuth(true);
        // Like the daemon, it selects the client's first cipher.
        parameters.setUseCipherSuitesOrder(false);
        listener.setSSLParameters(parameters);
        serveWhile(() -> !listener.isClosed(), () -> {
            Socket client = listener.accept();
            serve(client, client.getInputStream(), client.getOutputStream());
        });
        return new TrainingServer("tcp://127.0.0.1:" + listener.getLocalPort(), listener);
    }

    private static void serveWhile(BooleanSupplier open, Acceptor acceptor) {
        Thread.ofPlatform().daemon().start(() -> {
            while (open.getAsBoolean()) {
                try {
                    acceptor.serveNext();
                } catch (IOException _) {
                    // The listener is closed.
                }
            }
        });
    }

    private static void serve(Closeable client, InputStream input, OutputStream output) {
        Thread.ofPlatform().daemon().start(() -> {
            try (client) {
                respond(new BufferedReader(new InputStreamReader(input, US_ASCII)), output);
            } catch (IOException _) {
                // The client reports a connection that ended too early.
            }
        });
    }

    private static void respond(BufferedReader lines, OutputStream output) throws IOException {
        String path = "";
        long length = 0;
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            if (line.endsWith(" HTTP/1.1")) {
                path = line.split("[ ?]", 3)[1];
                length = 0;
            } else if (line.startsWith("content-length: ")) {
                length = Long.parseLong(line.split(" ", 2)[1]);
            } else if (line.isEmpty() && lines.skip(length) == length) {
                if (path.equals("/exec/e/start")) {
                    output.write("HTTP/1.1 101 UPGRADED\r\nUpgrade: tcp\r\n\r\n".getBytes(US_ASCII));
                    return;
                }
                String body = body(path);
                String rest = body.equals(LOGS)
                        ? "Transfer-Encoding: chunked\r\n\r\n" + Integer.toHexString(body.length()) + "\r\n" + body
                                + "\r\n0\r\n\r\n"
                        : "Content-Length: " + body.length() + "\r\n\r\n" + body;
                output.write(("HTTP/1.1 200 OK\r\n" + rest).getBytes(US_ASCII));
            }
        }
    }

    private static String body(String path) {
        return switch (path) {
            case String _ when path.equals(StatusRoutes.STATUS.pattern()) -> STATUS;
            case "/services" -> SERVICES;
            case "/tasks" -> TASKS;
            case "/containers/c/exec", "/exec/e/json" -> EXEC;
            case String _ when path.equals(LogRoutes.SEARCH.at("service:web").path()) -> LOGS;
            case "/networks", "/nodes", "/secrets", "/configs" -> "[]";
            case String _ when path.equals(DeploymentRoutes.LIST.pattern()) -> "[]";
            case String _
            when path.equals(BalanceRoutes.VERDICTS.pattern()) ->
                "[{\"App\": \"web\", \"Stack\": true, \"Verdict\": \"survives\"}]";
            default -> FOR_DEPLOYMENT.getOrDefault(path, "{}");
        };
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
