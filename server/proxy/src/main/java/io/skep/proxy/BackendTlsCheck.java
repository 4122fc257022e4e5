package io.skep.proxy;

import io.skep.common.NodeCondition;
import io.skep.linux.AtomicFiles;
import io.skep.wire.BackendTls;
import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Lets HAProxy load each TLS setting by itself, so that one route's certificate cannot keep the proxy from starting.
 *
 * <p>Not thread-safe.
 */
final class BackendTlsCheck {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final String CONFIGURATION = "listen check\n  bind unix@check.sock\n  server check 127.0.0.1:1 ";

    private final Path directory;
    private final Set<BackendTls> usable = new HashSet<>();

    BackendTlsCheck(Path proxyDirectory) {
        this.directory = proxyDirectory.resolve("check");
    }

    /** Returns the settings that HAProxy rejects, and reports each. */
    Set<BackendTls> unusable(String binary, List<ProxyRoute> routes, ProxyHost host, Consumer<NodeCondition> problems)
            throws IOException, InterruptedException {
        Map<BackendTls, String> used = new LinkedHashMap<>();
        routes.stream()
                .filter(route -> route.getOptions().hasTls() && RouteMap.isValid(route))
                .forEach(route -> used.putIfAbsent(route.getOptions().getTls(), route.getHost()));
        usable.retainAll(used.keySet());
        for (BackendTls tls : used.keySet()) {
            if (!usable.contains(tls) && loads(binary, tls, host)) {
                usable.add(tls);
            }
        }
        used.keySet().removeAll(usable);
        used.values().forEach(name -> problems.accept(ProxyConditions.unusableTls(name)));
        return used.keySet();
    }

    private boolean loads(String binary, BackendTls tls, ProxyHost host) throws IOException, InterruptedException {
        Map<String, String> files = new HashMap<>();
        String options = BackendRenderer.tls(tls, host.publicCas(), files::put);
        files.put(HaproxySetup.CONFIGURATION, CONFIGURATION + options + "\n");
        Files.createDirectories(directory);
        for (Map.Entry<String, String> file : files.entrySet()) {
            Files.writeString(directory.resolve(file.getKey()), file.getValue());
        }
        Process process = new ProcessBuilder(binary, "-c", "-f", HaproxySetup.CONFIGURATION)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        try {
            return process.waitFor(TIMEOUT) && process.exitValue() == 0;
        } finally {
            process.destroyForcibly();
            AtomicFiles.deleteTree(directory);
        }
    }
}
