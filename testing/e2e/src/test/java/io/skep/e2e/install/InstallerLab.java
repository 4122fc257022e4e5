package io.skep.e2e.install;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A copy of the release on a loopback server that redirects as forges do, and a user without privileges whose
 * {@code PATH} has no Java.
 */
final class InstallerLab implements AutoCloseable {
    private final Path directory;
    private final HttpServer server;
    private final List<String> downloads = new CopyOnWriteArrayList<>();

    InstallerLab(Path directory) throws IOException {
        this.directory = directory;
        asRoot("""
                mkdir 'the release' tools 'Ann Lee'
                ln -s '%s'/* 'the release'
                for tool in awk bash cat curl dirname grep gzip ln mkdir mktemp mv readlink rm sed sh sha256sum tar uname; do
                  ln -s "$(PATH=/usr/bin:/bin command -v $tool)" tools
                done
                chmod 755 .
                chown nobody 'Ann Lee'
                """.formatted(DebianLab.packages()));
        server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        server.createContext("/", this::serve);
        server.start();
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            String path = exchange.getRequestURI().getPath();
            String name = path.substring(path.lastIndexOf('/') + 1);
            Path file = release().resolve(name);
            if (path.equals("/latest/" + name)) {
                exchange.getResponseHeaders().add("Location", "/assets/" + name + "?signature=1");
                exchange.sendResponseHeaders(302, -1);
            } else if (path.equals("/assets/" + name) && Files.isRegularFile(file)) {
                downloads.add(name);
                exchange.sendResponseHeaders(200, Files.size(file));
                Files.copy(file, exchange.getResponseBody());
            } else {
                exchange.sendResponseHeaders(404, -1);
            }
        }
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort() + "/latest";
    }

    Path release() {
        return directory.resolve("the release");
    }

    Path home() {
        return directory.resolve("Ann Lee");
    }

    List<String> downloads() {
        return downloads;
    }

    /**
     * Replaces the release's files that match a pattern with a filter's output. Until then they are links into the
     * checkout, which the user may be unable to read.
     */
    void rewrite(String pattern, String filter) {
        asRoot("cd 'the release'; for file in %s; do %s <$file >new; mv new $file; done".formatted(pattern, filter));
    }

    /** Runs commands in the parent directory of the release and of the user's home. */
    void asRoot(String lines) {
        Shell.run("env", "-C", directory.toString(), "bash", "-ec", "umask 022\n" + lines)
                .expect();
    }

    /** Runs commands in the user's home, with the release's address in {@code $URL}. */
    Shell.Result asUser(String lines) {
        return Shell.run(
                Duration.ofMinutes(10),
                Map.of(),
                List.of(
                        "setpriv",
                        "--reuid=nobody",
                        "--regid=nogroup",
                        "--clear-groups",
                        "env",
                        "-i",
                        "-C",
                        home().toString(),
                        "HOME=" + home(),
                        "PATH=" + directory.resolve("tools"),
                        "SHELL=/bin/bash",
                        "SKEP_TRAIN=no",
                        "URL=" + url(),
                        "sh",
                        "-ec",
                        lines));
    }

    /** Lists everything in the user's home but its empty directories. */
    List<String> userFiles() {
        return Shell.run("find", home().toString(), "!", "-type", "d").lines();
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
