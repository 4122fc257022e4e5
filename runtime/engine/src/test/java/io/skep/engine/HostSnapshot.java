package io.skep.engine;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A snapshot of the host state that an engine could leak outside its directories, by kind, for comparison before and
 * after a test.
 */
record HostSnapshot(Map<String, List<String>> byKind) {
    /** @param group parent cgroup of this engine's containers; other engines may run concurrently */
    static HostSnapshot of(String group) throws IOException {
        Map<String, List<String>> traces = new TreeMap<>();
        traces.put(
                "mounts",
                Files.readAllLines(Path.of("/proc/self/mountinfo")).stream()
                        .map(line -> line.split(" ", -1)[4])
                        .toList());
        traces.put(
                "shims",
                run(
                                "pgrep",
                                "--list-full",
                                "--nslist=net",
                                "--ns=" + ProcessHandle.current().pid())
                        // Ignore zombies that the host's init has not reaped yet.
                        .filter(line -> line.contains("containerd") && !line.endsWith("<defunct>"))
                        .toList());
        traces.put(
                "links",
                run("ip", "-o", "link").map(line -> line.split(" ", -1)[1]).toList());
        traces.put(
                "addresses",
                run("ip", "-o", "address")
                        .map(line -> line.replaceAll(" *\\\\.*", ""))
                        .toList());
        traces.put("routes", run("ip", "route").toList());
        // DOCKER-USER and the FORWARD policy stay in iptables' tables, as with Docker.
        String ruleset = run("nft", "list", "ruleset").map(line -> line + "\n").collect(Collectors.joining());
        traces.put(
                "packet filter",
                ruleset.replaceAll("(?s)table ip6? filter \\{(?:(?!SKEP).)*?\n}\n", "")
                        .lines()
                        .toList());
        try (Stream<Path> hierarchies =
                Files.find(Path.of("/sys/fs/cgroup"), 2, (path, _) -> path.endsWith(group.substring(1)))) {
            traces.put("control groups", hierarchies.map(Path::toString).toList());
        }
        traces.put("files", Stream.concat(names("/run"), names("/var/lib")).toList());
        return new HostSnapshot(traces);
    }

    /** Returns the entries added since an earlier snapshot; empty if nothing leaked. */
    Map<String, List<String>> addedSince(HostSnapshot before) {
        Map<String, List<String>> more = new TreeMap<>();
        byKind.forEach((kind, all) -> {
            List<String> left = all.stream()
                    .filter(each ->
                            !before.byKind().getOrDefault(kind, List.of()).contains(each))
                    .toList();
            if (!left.isEmpty()) {
                more.put(kind, left);
            }
        });
        return more;
    }

    private static Stream<String> names(String directory) throws IOException {
        try (Stream<Path> files = Files.list(Path.of(directory))) {
            // The shims of every containerd share this socket directory, which is never removed.
            return files.map(Path::toString).filter(each -> !each.equals("/run/containerd")).toList().stream();
        }
    }

    private static Stream<String> run(String... command) throws IOException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).lines();
    }
}
