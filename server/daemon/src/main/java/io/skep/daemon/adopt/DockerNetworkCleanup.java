package io.skep.daemon.adopt;

import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Removes what a stopped Docker leaves in the kernel: its bridges, its network namespaces with their VXLAN IDs, and its
 * iptables rules, which would divert published ports. Docker creates all of it again when it starts.
 */
final class DockerNetworkCleanup {
    private static final Path NAMESPACES = Path.of("/run/docker/netns");
    private static final Set<String> BUILT_IN_CHAINS = Set.of("PREROUTING", "FORWARD", "OUTPUT", "POSTROUTING");

    private DockerNetworkCleanup() {}

    static void run(Set<String> bridges) throws IOException, InterruptedException {
        if (Files.isDirectory(NAMESPACES)) {
            try (Stream<Path> files = Files.list(NAMESPACES)) {
                for (Path file : files.toList()) {
                    if (Files.getFileStore(file).type().equals("nsfs")) {
                        HostCommand.run("umount", "--lazy", file.toString());
                    }
                    Files.delete(file);
                }
            }
        }
        removeBridges(bridges);
        for (String tool : List.of("iptables", "ip6tables")) {
            if (SearchPath.find(tool + "-save").isPresent()) {
                String changes = removals(HostCommand.run(tool + "-save"), bridges);
                if (!changes.isEmpty()) {
                    HostCommand.run(List.of(tool + "-restore", "--noflush"), changes);
                }
            }
        }
    }

    static void removeBridges(Set<String> bridges) throws IOException, InterruptedException {
        for (String line : HostCommand.run("ip", "-brief", "link", "show", "type", "bridge")
                .lines()
                .toList()) {
            String name = line.split(" ", 2)[0];
            if (bridges.contains(name)) {
                HostCommand.run("ip", "link", "delete", "dev", name);
            }
        }
    }

    /** Returns the input for {@code iptables-restore}. The administrator's rules stay, also in DOCKER-USER. */
    static String removals(String saved, Set<String> bridges) {
        StringBuilder script = new StringBuilder();
        List<String> rules = new ArrayList<>();
        List<String> chains = new ArrayList<>();
        String table = "";
        for (String line : saved.lines().toList()) {
            List<String> words = List.of(line.split(" ", -1));
            if (line.startsWith("*")) {
                table = line;
            } else if (line.startsWith(":") && isDockerChain(words.getFirst().substring(1))) {
                chains.add(words.getFirst().substring(1));
            } else if (line.startsWith("-A ") && !isDockerChain(words.get(1)) && isDockerRule(words, bridges)) {
                rules.add("-D" + line.substring(2));
            } else if (line.equals("COMMIT") && !(rules.isEmpty() && chains.isEmpty())) {
                chains.forEach(chain -> rules.add("-F " + chain));
                chains.forEach(chain -> rules.add("-X " + chain));
                script.append(table + "\n" + String.join("\n", rules) + "\nCOMMIT\n");
                rules.clear();
                chains.clear();
            }
        }
        return script.toString();
    }

    private static boolean isDockerRule(List<String> words, Set<String> bridges) {
        return isDockerChain(words.getLast())
                || (BUILT_IN_CHAINS.contains(words.get(1)) && words.stream().anyMatch(bridges::contains));
    }

    private static boolean isDockerChain(String name) {
        return name.matches("DOCKER(-(FORWARD|BRIDGE|CT|INTERNAL|INGRESS|ISOLATION(-STAGE-[12])?))?");
    }
}
