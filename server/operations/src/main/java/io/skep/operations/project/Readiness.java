package io.skep.operations.project;

import io.skep.control.network.proxy.ProbeLabel;
import io.skep.engine.Engine;
import io.skep.engine.gate.HeldData;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.EndpointSettings;
import io.skep.network.kernel.NamespaceProbe;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.task.container.ContainerStates;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Judges whether a container answers, by its process, its health check, its listening ports and its probes. */
final class Readiness {
    /** A higher port that the container does not expose was probably chosen at random. */
    private static final int FIXED_PORT_MAX = 32767;

    private static final int PORTS_MAX = 32;
    private static final int REQUEST_MILLIS = 5000;

    static final Duration ANSWER_TIMEOUT = Duration.ofMinutes(3);
    static final Duration POLL_PERIOD = Duration.ofMillis(200);

    private Readiness() {}

    /** Returns the TCP ports that a container has to open again after a restore. */
    static List<Integer> servicePorts(ContainerRecord record) {
        Set<Integer> exposed = record.getConfig().getExposedPortsList().stream()
                .filter(port -> port.matches("[0-9]{1,5}(/tcp)?"))
                .map(port -> Integer.valueOf(port.replace("/tcp", "")))
                .collect(Collectors.toSet());
        // The host's own ports are not the app's. Nor are those of a container whose namespace it joins.
        boolean shares = record.getHostConfig().getNetworkMode().matches("host|container:.*");
        return listening(record).stream()
                .filter(port -> exposed.contains(port) || (!shares && port <= FIXED_PORT_MAX))
                .sorted()
                .limit(PORTS_MAX)
                .toList();
    }

    /** Returns whether another app has joined its network namespace, as behind a VPN. The ports may be that app's. */
    static boolean servesOthers(Engine engine, ContainerRecord record) {
        return engine.containers()
                        .find(other -> other.getHostConfig().getNetworkMode().equals("container:" + record.getId())
                                && !HeldData.projectOf(other).equals(HeldData.projectOf(record)))
                != null;
    }

    private static Set<Integer> listening(ContainerRecord record) {
        try (NamespaceProbe probe = NamespaceProbe.open(
                NetworkNamespace.at(Path.of("/proc/" + record.getState().getPid() + "/ns/net")))) {
            return probe.sockets(false).stream()
                    .filter(socket ->
                            socket.address() == null || !socket.address().isLoopbackAddress())
                    .map(NamespaceProbe.BoundSocket::port)
                    .collect(Collectors.toSet());
        } catch (IOException _) {
            // Its process has just ended.
            return Set.of();
        }
    }

    /** Returns why a container does not answer, or an empty string. */
    static String problem(ContainerRecord record, ProjectRecipe.Ports expected) {
        List<Integer> ports = expected.getTcpList();
        ContainerState state = record.getState();
        if (state.getPid() == 0) {
            return state.getError().isEmpty()
                    ? "has exited with " + state.getExitCode()
                    : "does not start: " + state.getError();
        } else if (ContainerStates.isStarting(state) || ContainerStates.isUnhealthy(state)) {
            return "does not pass its health check";
        }
        Set<Integer> open = ports.isEmpty() ? Set.of() : listening(record);
        return ports.stream()
                .filter(port -> !open.contains(port))
                .findFirst()
                .map(port -> "does not listen on port " + port)
                .or(() -> new TreeMap<>(expected.getHttpPathsMap())
                        .entrySet().stream()
                                .flatMap(probe -> request(record, probe.getKey(), probe.getValue()).stream())
                                .findFirst())
                .orElse("");
    }

    /** Returns the paths that a value of the label io.skep.probe names, by the container's ports. */
    static Map<Integer, String> probes(ContainerRecord record, String label) {
        Map<Integer, Integer> targets = new TreeMap<>();
        record.getHostConfig()
                .getPortBindingsMap()
                .forEach((port, bindings) -> bindings.getBindingsList().stream()
                        .filter(binding -> port.matches("[0-9]{1,5}(/tcp)?")
                                && binding.getHostPort().matches("[0-9]{1,5}"))
                        .forEach(binding -> targets.put(
                                Integer.valueOf(binding.getHostPort()), Integer.valueOf(port.replace("/tcp", "")))));
        return ProbeLabel.pathsByTarget(label, targets);
    }

    private static Optional<String> request(ContainerRecord record, int port, String path) {
        String address = record.getHostConfig().getNetworkMode().equals("host")
                ? "127.0.0.1"
                : record.getEndpointsMap().values().stream()
                        .map(EndpointSettings::getIpAddress)
                        .filter(each -> !each.isEmpty())
                        .findFirst()
                        .orElse("");
        if (address.isEmpty()) {
            return Optional.empty();
        }
        try {
            var connection = (HttpURLConnection)
                    URI.create("http://" + address + ":" + port + path).toURL().openConnection(Proxy.NO_PROXY);
            try {
                connection.setInstanceFollowRedirects(false);
                connection.setConnectTimeout(REQUEST_MILLIS);
                connection.setReadTimeout(REQUEST_MILLIS);
                int status = connection.getResponseCode();
                return status < HttpURLConnection.HTTP_INTERNAL_ERROR
                        ? Optional.empty()
                        : Optional.of("responds with " + status + " to " + path + " on port " + port);
            } finally {
                connection.disconnect();
            }
        } catch (IOException | IllegalArgumentException e) {
            return Optional.of("does not respond to " + path + " on port " + port + ": " + e.getMessage());
        }
    }

    /** Returns why the containers that ran at the time of a recipe do not answer. */
    static List<String> await(Engine engine, String name, ProjectRecipe recipe) throws InterruptedException {
        long end = System.nanoTime() + ANSWER_TIMEOUT.toNanos();
        while (true) {
            List<String> silent = new ArrayList<>();
            boolean mayChange = false;
            for (LocalProject.Member member : LocalProject.named(engine.containers(), name)
                    .map(LocalProject::members)
                    .orElse(List.of())) {
                ContainerRecord record = member.record();
                ProjectRecipe.Ports ports = recipe.getListeningMap().get(record.getId());
                boolean completed = record.getState().getStatus() == ContainerStatus.EXITED
                        && record.getState().getExitCode() == 0;
                String problem = ports == null || completed ? "" : problem(record, ports);
                if (!problem.isEmpty()) {
                    silent.add("container " + record.getName() + " " + problem);
                    mayChange |= ContainerStates.isRunning(record.getState());
                }
            }
            if (!mayChange || System.nanoTime() - end > 0) {
                return silent;
            }
            Thread.sleep(POLL_PERIOD);
        }
    }
}
