package io.skep.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Runs {@code skep cluster} on the laptop of a {@link DebianLab}, for the cluster {@code home}. */
record ProvisionedLab(DebianLab lab) {
    /** Returns the output of a command, with its standard error, and requires its exit code. */
    String run(int status, String lines) {
        long start = System.nanoTime();
        Shell.Result result = lab.shell("exec 2>&1\n" + lines);
        System.out.printf("$ %s (%.1f s)%n%s%n", lines, (System.nanoTime() - start) / 1e9, result.out());
        assertThat(result.status()).as(result.out()).isEqualTo(status);
        return result.out().strip();
    }

    String apply(int status, Path packages, String options) {
        return run(status, "skep cluster apply --package " + packages + " " + options);
    }

    String docker(String arguments) {
        return run(0, lab.network().cli() + " --context home " + arguments);
    }

    /** Returns each node as {@code HOSTNAME STATUS [manager]}. */
    List<String> nodes() {
        return docker("node ls --format '{{.Hostname}} {{.Status}}{{if .ManagerStatus}} manager{{end}}'")
                .lines()
                .toList();
    }

    /** Writes the cluster file. Each host is the inside of a YAML flow mapping. */
    void write(String settings, String... hosts) throws IOException {
        StringBuilder text = new StringBuilder("name: home\n" + settings + "\nhosts:\n");
        for (String host : hosts) {
            text.append("  - {").append(host).append("}\n");
        }
        Files.writeString(lab.laptop().resolve("cluster.yaml"), text);
    }

    /** Starts an apply, and kills it with its ssh processes once a progress line has the text. */
    void killApplyAt(String text, Path packages, String options) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(
                        "bash", "-c", "exec skep cluster apply --package " + packages + " " + options)
                .directory(lab.laptop().toFile())
                .redirectErrorStream(true);
        builder.environment().putAll(lab.environment());
        Process apply = builder.start();
        StringBuilder output = new StringBuilder();
        try (BufferedReader lines = apply.inputReader(StandardCharsets.UTF_8)) {
            String line = lines.readLine();
            for (; line != null && !line.contains(text); line = lines.readLine()) {
                output.append(line).append('\n');
            }
            assertThat(line).as("a line with \"%s\" in:%n%s", text, output).isNotNull();
        } finally {
            List<ProcessHandle> children = apply.descendants().toList();
            apply.destroyForcibly().onExit().join();
            children.forEach(ProcessHandle::destroyForcibly);
        }
        System.out.printf("killed at \"%s\" after:%n%s%n", text, output);
    }
}
