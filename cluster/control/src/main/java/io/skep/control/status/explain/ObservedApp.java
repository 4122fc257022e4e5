package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.AppState;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.wire.AvailabilitySubject;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The signals of an app and of its services at one moment.
 *
 * @param services none for a device
 */
public record ObservedApp(AvailabilitySubject subject, AppSignal signal, List<Part> services) {
    /**
     * A service of an app.
     *
     * @param findings the subject of its findings
     * @param entrance whether it has a name or a published port
     * @param probed whether it has passed a probe
     * @param probe the value of its label for probes
     * @param ports its published TCP ports
     */
    public record Part(
            String name,
            Finding.Subject findings,
            AppSignal signal,
            boolean entrance,
            boolean probed,
            String probe,
            List<Integer> ports) {}

    /** Observes all stacks, single services, projects and devices. */
    public static Map<AvailabilitySubject, ObservedApp> all(ClusterState state, Instant now) {
        Map<AvailabilitySubject, ObservedApp> apps = new LinkedHashMap<>();
        ProbeEvidence probes = new ProbeEvidence(state, now);
        StackSignals stacks = new StackSignals(state, probes, now);
        AppSubjects.services(state).forEach((app, services) -> apps.put(app, of(app, stacks.of(services))));
        for (Project project : Project.all(state)) {
            ObservedApp app = of(state, project, probes, now);
            apps.put(app.subject(), app);
        }
        for (DeviceHealth device : DeviceHealth.all(state)) {
            AvailabilitySubject app = AppSubjects.subject(AppSubjects.DEVICE, device.name());
            Finding fault = device.fault();
            AppSignal signal = fault == null
                    ? AppSignal.of(AppState.ANSWERING)
                    : new AppSignal(
                            device.isDown() ? AppState.FAILING : AppState.UNCHECKED,
                            fault.code(),
                            fault.message(),
                            probes.failingSince(device.name()));
            apps.put(app, new ObservedApp(app, signal, List.of()));
        }
        for (String name : RouteProbes.ofDevices(state).keySet()) {
            apps.computeIfAbsent(
                    AppSubjects.subject(AppSubjects.DEVICE, name),
                    app -> new ObservedApp(
                            app, new AppSignal(AppState.UNCHECKED, null, "no proxy could probe it", null), List.of()));
        }
        return apps;
    }

    static ObservedApp of(ClusterState state, Project project, ProbeEvidence probes, Instant now) {
        return of(
                AppSubjects.subject(AppSubjects.PROJECT, project.qualifiedName()),
                new ProjectSignals(state, project, probes, now).all());
    }

    private static ObservedApp of(AvailabilitySubject app, List<Part> services) {
        return new ObservedApp(app, combine(services), services);
    }

    private static AppSignal combine(List<Part> services) {
        List<Part> entrances = services.stream().filter(Part::entrance).toList();
        // A helper that the owner leaves stopped is no downtime, but a stopped entrance is.
        List<Part> deciding = (entrances.isEmpty() ? services : entrances)
                .stream()
                        .filter(part -> part.signal().code() != FindingCode.SERVICE_STOPPED)
                        .toList();
        List<AppSignal> signals = services.stream().map(Part::signal).toList();
        return signals.stream()
                .filter(signal -> signal.seen() == AppState.FAILING)
                .max(Comparator.comparingInt(signal -> AppSignal.causeRank(signal.code())))
                .or(() -> deciding.isEmpty() ? Optional.of(AppSignal.stopped()) : Optional.empty())
                .or(() -> signals.stream()
                        .filter(signal -> !signal.runs() && signal.code() != FindingCode.SERVICE_STOPPED)
                        .max(Comparator.comparing(signal -> signal.seen() == AppState.STOPPED)))
                .orElseGet(() -> running(services, deciding));
    }

    /** A database's health check says nothing about the pages, but a probe speaks for the whole app. */
    private static AppSignal running(List<Part> services, List<Part> deciding) {
        boolean answers = services.stream().anyMatch(Part::probed)
                || deciding.stream().allMatch(part -> part.signal().seen() == AppState.ANSWERING);
        List<AppSignal> running =
                services.stream().map(Part::signal).filter(AppSignal::runs).toList();
        AppSignal remark = Collections.max(running, Comparator.comparing(signal -> signal.code() != null));
        return new AppSignal(
                answers ? AppState.ANSWERING : AppState.UNCHECKED,
                remark.code(),
                remark.cause(),
                running.stream()
                        .flatMap(signal -> Stream.ofNullable(signal.since()))
                        .max(Comparator.naturalOrder())
                        .orElse(null));
    }
}
