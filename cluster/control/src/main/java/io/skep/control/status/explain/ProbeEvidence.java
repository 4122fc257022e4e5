package io.skep.control.status.explain;

import io.skep.apitypes.status.AppState;
import io.skep.control.network.proxy.ProbeRing;
import io.skep.store.ClusterState;
import io.skep.wire.BackendFailure;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What the nodes' probes have shown: which tasks have passed one, and since when others fail. */
final class ProbeEvidence {
    private final Set<String> passed = new HashSet<>();
    /** By the ID of a service, or the name of a device. */
    private final Map<String, List<BackendFailure>> failures = new HashMap<>();

    private final ProbeRing ring;
    private final Instant now;

    ProbeEvidence(ClusterState state, Instant now) {
        this.now = now;
        this.ring = ProbeRing.of(state);
        ring.nodes().forEach(node -> passed.addAll(node.getDescription().getProbedTasksList()));
        ProbeVerdict.reports(state)
                .forEach(each -> failures.computeIfAbsent(
                                each.getServiceId().isEmpty() ? each.getRoute() : each.getServiceId(),
                                _ -> new ArrayList<>())
                        .add(each));
    }

    ProbeRing ring() {
        return ring;
    }

    boolean hasPassed(String taskOrContainerId) {
        return passed.contains(taskOrContainerId);
    }

    /** Returns when the first of the probes that still fail was sent, or null. */
    @Nullable
    Instant failingSince(String serviceIdOrDevice) {
        return failures.getOrDefault(serviceIdOrDevice, List.of()).stream()
                .map(BackendFailure::getSinceEpochSecond)
                .filter(second -> second > 0 && second <= now.getEpochSecond())
                .min(Comparator.naturalOrder())
                .map(Instant::ofEpochSecond)
                .orElse(null);
    }

    /**
     * Returns the signal of a service that runs.
     *
     * @param remark the fault that leaves its clients served, if any
     * @param checked whether it passes a probe or a health check
     * @param probed whether it is meant to get probes
     */
    AppSignal running(
            String name,
            String serviceId,
            @Nullable AppSignal remark,
            boolean checked,
            boolean probed,
            Instant started) {
        boolean awaitsProbe = probed
                && !ring.covered().isEmpty()
                && remark == null
                && failures.getOrDefault(serviceId, List.of()).stream()
                        .allMatch(each -> each.getDoubt() == BackendFailure.Doubt.NONE)
                && now.isBefore(started.plus(ProxyFaults.SLOW_START));
        if (!checked && awaitsProbe) {
            return AppSignal.starting(name + " has not passed a probe yet");
        }
        AppState seen = checked ? AppState.ANSWERING : AppState.UNCHECKED;
        return remark == null
                ? AppSignal.of(seen).withSince(started)
                : new AppSignal(seen, remark.code(), remark.cause(), started);
    }
}
