package io.skep.engine.runtime;

import io.skep.common.container.OciMount;
import io.skep.engine.device.CdiEdits;
import io.skep.engine.record.Config;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.runtime.OciSpecification.RuntimeEnvironment;
import io.skep.linux.AtomicFiles;
import io.skep.linux.SearchPath;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that an OCI runtime runs a container like a task's: with the engine's own spec, a secret, a bound file,
 * volumes, limits and the init. The container runs the host's shell, so it needs neither an image nor containerd.
 */
public final class RuntimeProbe {
    private static final Logger LOG = LoggerFactory.getLogger(RuntimeProbe.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final String NAME = "skep-probe";

    /** The directories of the shell and its libraries. */
    private static final List<String> SYSTEM = List.of("usr", "bin", "lib", "lib64");

    private static final String SCRIPT = """
            for path in /run/secrets/secret /etc/file /read-only/new; do
              if (: >>$path) 2>/dev/null; then echo "the read-only mount of $path is writable"; exit 1; fi
            done
            read -r secret </run/secrets/secret && read -r file </etc/file && echo "$secret $file" >/volume/result
            """;

    private final Path directory;
    private final String cgroupParent;
    private final HostFeatures host;
    private final AppArmor appArmor;

    /**
     * Creates a probe for this host.
     *
     * @param directory created and deleted by each check
     * @param cgroupParent parent of the container's cgroup
     */
    public RuntimeProbe(Path directory, String cgroupParent, HostFeatures host) {
        this(directory, cgroupParent, host, AppArmor.OF_HOST);
    }

    RuntimeProbe(Path directory, String cgroupParent, HostFeatures host, AppArmor appArmor) {
        this.directory = directory.toAbsolutePath();
        this.cgroupParent = cgroupParent;
        this.host = host;
        this.appArmor = appArmor;
    }

    /** Runs and deletes the container; returns why that failed, on one line. */
    Optional<String> problem(String program, RecursiveReadOnly readOnly) throws InterruptedException {
        try {
            // A killed daemon may have left one.
            cleanUp(program);
            // After a boot, no container has loaded the default profile yet.
            appArmor.require(appArmor.profile("", false));
            Files.createDirectories(directory.resolve("rootfs"));
            Files.write(directory.resolve("config.json"), specification(mounts(readOnly)));
            Process process = start(program, "run", "--bundle", directory.toString(), NAME);
            try {
                if (!process.waitFor(TIMEOUT)) {
                    return Optional.of("a test container did not finish within " + TIMEOUT.toSeconds() + " s");
                }
            } finally {
                RuntimeVersion.kill(process);
            }
            Path result = directory.resolve("volume/result");
            if (process.exitValue() == 0 && Files.exists(result) && read(result).equals("secret file")) {
                return Optional.empty();
            }
            String output = read(directory.resolve("output"));
            return Optional.of("a test container failed: "
                    + (output.isEmpty() ? "exit status " + process.exitValue() + " without a result" : output));
        } catch (IOException e) {
            return Optional.of("failed to run a test container: " + e.getMessage());
        } finally {
            try {
                cleanUp(program);
            } catch (IOException e) {
                LOG.warn("failed to remove {}: {}", directory, e.getMessage());
            }
        }
    }

    private static String read(Path file) throws IOException {
        return new String(Files.readAllBytes(file), StandardCharsets.UTF_8)
                .strip()
                .replace('\n', ' ');
    }

    private List<OciMount> mounts(RecursiveReadOnly readOnly) throws IOException {
        List<OciMount> mounts = new ArrayList<>();
        for (String name : SYSTEM) {
            Path source = Path.of("/", name);
            if (Files.isSymbolicLink(source)) {
                Files.createSymbolicLink(directory.resolve("rootfs").resolve(name), Files.readSymbolicLink(source));
            } else if (Files.isDirectory(source)) {
                mounts.add(bind(source, "/" + name, "ro"));
            }
        }
        mounts.add(bind(Files.writeString(directory.resolve("secret"), "secret\n"), "/run/secrets/secret", "rro"));
        mounts.add(bind(Files.writeString(directory.resolve("file"), "file\n"), "/etc/file", "rro"));
        mounts.add(bind(Files.createDirectory(directory.resolve("read-only")), "/read-only", "rro"));
        mounts.add(bind(Files.createDirectory(directory.resolve("volume")), "/volume", "rw"));
        return mounts.stream().map(readOnly::adapt).toList();
    }

    private static OciMount bind(Path source, String destination, String access) {
        return new OciMount(destination, "bind", source.toString(), List.of("rbind", access, "rprivate"));
    }

    private byte[] specification(List<OciMount> mounts) {
        // No CPU quota: cgroup v1 rejects one above the parent's, and a low one would delay the daemon's start.
        Resources limits = Resources.newBuilder()
                .setMemory(64 << 20)
                .setCpuShares(1024)
                .setPidsLimit(256)
                .build();
        // Unique, because other daemons and skep doctor may probe under the same parent.
        String cgroup =
                NAME + "-" + Long.toHexString(ThreadLocalRandom.current().nextLong());
        return OciSpecification.of(
                        Config.newBuilder()
                                .addAllCmd(List.of("/bin/sh", "-c", SCRIPT))
                                .build(),
                        HostConfig.newBuilder()
                                .setResources(host.controllers().supportedLimits(limits, _ -> {}))
                                .build(),
                        new RuntimeEnvironment(
                                NAME,
                                0,
                                0,
                                List.of(),
                                "",
                                Path.of("/", cgroupParent, cgroup).toString(),
                                host.unifiedCgroups(),
                                mounts,
                                host.capabilities(),
                                Map.of(),
                                List.of(),
                                CdiEdits.NONE,
                                host.init()))
                .getValue()
                .toByteArray();
    }

    /** Output goes to a file, because the container inherits it and would hold a pipe open. */
    private Process start(String program, String... arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                SearchPath.find(program).orElse(program),
                "--root",
                directory.resolve("state").toString()));
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectInput(new File("/dev/null"))
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile());
        // A runtime would pass the daemon's systemd sockets on to the container.
        builder.environment().keySet().removeIf(name -> name.equals("NOTIFY_SOCKET") || name.startsWith("LISTEN_"));
        return builder.start();
    }

    private void cleanUp(String program) throws IOException {
        // A run that ends by itself deletes its container.
        if (Files.exists(directory.resolve("state").resolve(NAME))) {
            Process delete = start(program, "delete", "--force", NAME);
            // Not interruptible, so that a daemon that is stopping leaves no cgroup.
            delete.onExit()
                    .completeOnTimeout(delete, TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                    .join();
            RuntimeVersion.kill(delete);
        }
        // Not recursively: this fails if a faulty runtime has left the host's directories mounted here.
        for (String name : SYSTEM) {
            Files.deleteIfExists(directory.resolve("rootfs").resolve(name));
        }
        AtomicFiles.deleteTree(directory);
    }
}
