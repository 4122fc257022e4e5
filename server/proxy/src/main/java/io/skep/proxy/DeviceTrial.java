package io.skep.proxy;

import io.skep.linux.AtomicFiles;
import io.skep.wire.BackendTls;
import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tries one connection to a device, as the health check of a short-lived HAProxy. Java's TLS differs from the proxy's,
 * and lacks TLS 1.0. A null in place of TLS settings means a plain connection.
 *
 * @param directory is created for each trial, and deleted after it
 */
record DeviceTrial(String binary, Path directory, String publicCas, ProxyRoute route) {
    private static final Duration POLL = Duration.ofMillis(20);
    private static final String CONFIGURATION = """
            global
              uid 65534
              gid 65534
              maxconn 10
              nbthread 1
              max-spread-checks 1
              stats socket unix@admin.sock mode 600
            listen trial
              bind unix@unused.sock mode 600
            backend device
              timeout connect 5s
              timeout check 5s
            """;

    boolean connects(@Nullable BackendTls tls) throws IOException, InterruptedException {
        return passes(tls, "");
    }

    /** Returns whether the route's start page has a status other than these, which commas separate. */
    boolean responds(@Nullable BackendTls tls, String host, String failures) throws IOException, InterruptedException {
        String path = route.getOptions().getStripPath() ? "/" : route.getPath() + "/";
        return passes(
                tls,
                "  option httpchk\n  http-check send meth GET uri " + path + " ver HTTP/1.1 hdr Host " + host
                        + " hdr User-Agent Skep\n  http-check expect ! status " + failures + "\n");
    }

    private boolean passes(@Nullable BackendTls tls, String request) throws IOException, InterruptedException {
        Map<String, String> files = new HashMap<>();
        String options = tls == null
                ? ""
                : BackendRenderer.tls(tls, publicCas, files::put)
                        + (tls.getName().isEmpty() ? "" : " check-sni " + tls.getName());
        files.put(
                "trial.cfg",
                CONFIGURATION + request + "  server device " + route.getAddresses(0) + ":" + route.getPort()
                        + " check inter 1h " + options + "\n");
        AtomicFiles.deleteTree(directory);
        Files.createDirectory(directory);
        for (Map.Entry<String, String> file : files.entrySet()) {
            Files.writeString(directory.resolve(file.getKey()), file.getValue());
        }
        // The process must end even if the daemon is killed.
        Process process = new ProcessBuilder("timeout", "30", binary, "-db", "-f", "trial.cfg")
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        try {
            return result(process);
        } finally {
            process.destroy();
            AtomicFiles.deleteTree(directory);
        }
    }

    private boolean result(Process process) throws IOException, InterruptedException {
        IOException failure = null;
        while (!process.waitFor(POLL)) {
            try {
                String status = new HaproxyApi(directory.resolve("admin.sock")).checkStatus();
                if (!status.isEmpty() && !status.startsWith("*") && !status.equals("INI")) {
                    return status.endsWith("OK");
                }
            } catch (IOException e) {
                // It may not listen yet.
                failure = e;
            }
        }
        throw new IOException("HAProxy exited with code " + process.exitValue() + " before its check ended", failure);
    }
}
