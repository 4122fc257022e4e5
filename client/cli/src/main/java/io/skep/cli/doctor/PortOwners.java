package io.skep.cli.doctor;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the process that listens on a port, using {@code /proc}. Without root, only the current user's processes can be
 * identified.
 */
final class PortOwners {
    private static final String LISTENS = "0A";
    private static final String UNCONNECTED = "07";
    private static final String SKEPD = "io.skep.daemon.Main";

    private final Path processes;
    private final Map<String, String> sockets = new HashMap<>();
    private final boolean skepRuns;

    /**
     * The process that listens on a port.
     *
     * @param name empty if this user cannot see the process, or if the kernel owns the socket
     */
    record Owner(String name, boolean isSkep) {}

    PortOwners(Path root) {
        this.processes = root.resolve("proc");
        read("tcp", LISTENS);
        read("udp", UNCONNECTED);
        this.skepRuns = processes().stream().anyMatch(PortOwners::isSkep);
    }

    /** Returns the owner of a port such as {@code tcp/2377}, or empty if the port is free. */
    Optional<Owner> of(String port) {
        String socket = sockets.get(port);
        if (socket == null) {
            return Optional.empty();
        }
        for (Path process : processes()) {
            if (holds(process, "socket:[" + socket + "]")) {
                String name =
                        KernelFeatures.readOrEmpty(process.resolve("comm")).strip();
                return Optional.of(new Owner(name + " (pid " + process.getFileName() + ")", isSkep(process)));
            }
        }
        return Optional.of(new Owner("", skepRuns));
    }

    private void read(String protocol, String state) {
        for (String version : List.of("", "6")) {
            KernelFeatures.readOrEmpty(processes.resolve("net/" + protocol + version))
                    .lines()
                    .skip(1)
                    .map(line -> line.strip().split("\\s+"))
                    .filter(fields -> fields.length > 9 && fields[3].equals(state))
                    .forEach(fields -> sockets.put(
                            protocol + "/" + Integer.parseInt(fields[1].replaceFirst(".*:", ""), 16), fields[9]));
        }
    }

    private List<Path> processes() {
        try (Stream<Path> all = Files.list(processes)) {
            return all.filter(each -> each.getFileName().toString().matches("\\d+"))
                    .toList();
        } catch (IOException _) {
            return List.of();
        }
    }

    private static boolean isSkep(Path process) {
        return List.of(KernelFeatures.readOrEmpty(process.resolve("cmdline")).split("\0"))
                .contains(SKEPD);
    }

    private static boolean holds(Path process, String target) {
        try (Stream<Path> files = Files.list(process.resolve("fd"))) {
            return files.anyMatch(file -> {
                try {
                    return Files.readSymbolicLink(file).toString().equals(target);
                } catch (IOException _) {
                    return false;
                }
            });
        } catch (IOException _) {
            return false;
        }
    }
}
