package io.skep.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;

/** Two network namespaces, 192.0.2.1 and 192.0.2.2, joined by the link u0. */
public record TestHosts(Path directory, NetworkNamespace one, NetworkNamespace other) implements AutoCloseable {
    public static TestHosts in(Path directory) throws IOException {
        TestHosts hosts = new TestHosts(
                directory,
                NetworkNamespace.create(directory.resolve("one")),
                NetworkNamespace.create(directory.resolve("other")));
        sh(hosts.one, "ip link add u0 type veth peer name u0 netns " + directory.resolve("other"));
        sh(hosts.one, "ip address add 192.0.2.1/24 dev u0; ip link set u0 up");
        sh(hosts.other, "ip address add 192.0.2.2/24 dev u0; ip link set u0 up");
        return hosts;
    }

    /** Runs a script that must succeed, and returns its output. */
    public static String sh(NetworkNamespace namespace, String script) throws IOException {
        return NamespaceCommands.run(namespace, "", "sh", "-ec", script);
    }

    public static boolean pings(NetworkNamespace from, String address) throws IOException {
        return sh(from, "busybox ping -c1 -W1 " + address + " || true").contains("bytes from");
    }

    public static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
        while (!condition.call()) {
            assertThat(deadline - System.nanoTime())
                    .as("time left until " + what)
                    .isPositive();
            LockSupport.parkNanos(Duration.ofMillis(20).toNanos());
        }
    }

    /** Deletes all namespaces below the directory. */
    @Override
    public void close() throws IOException {
        try (var files = Files.walk(directory)) {
            for (Path file : files.filter(NetworkNamespace::existsAt).toList()) {
                NetworkNamespace.delete(file);
            }
        }
    }
}
