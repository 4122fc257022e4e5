package io.skep.control.status.state;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.status.CurrentState;
import io.skep.control.status.explain.AppSignal;
import io.skep.control.status.explain.AppSubjects;
import io.skep.control.status.explain.DeviceHealth;
import io.skep.control.status.explain.ObservedApp;
import io.skep.wire.AvailabilitySubject;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * One manager's {@link AppStateMachine}s, one for each app and each service that exists. They are only in memory; after
 * a gap in the observations, each begins with what is seen then. Thread-safe.
 */
public final class AppStates {
    /** An observation holds until the next one, unless that comes later than this. */
    public static final int OBSERVATION_SECONDS_MAX = 30;

    /** @param service empty for the app itself */
    private record Key(AvailabilitySubject app, String service) {}

    private record Snapshot(Instant time, Map<Key, AppStateMachine> machines, Set<Finding.Subject> failing) {
        boolean holdsAt(Instant now) {
            return Math.abs(now.getEpochSecond() - time.getEpochSecond()) <= OBSERVATION_SECONDS_MAX;
        }

        AppStateMachine next(Key key, AppSignal signal, Instant now) {
            AppStateMachine machine = holdsAt(now) ? machines.get(key) : null;
            return machine == null ? AppStateMachine.of(signal, now) : machine.next(signal, now);
        }
    }

    private volatile Snapshot last = new Snapshot(Instant.EPOCH, Map.of(), Set.of());

    /** Advances all machines, and returns those of the apps. Only one thread may call it. */
    public Map<AvailabilitySubject, AppStateMachine> advance(Collection<ObservedApp> observed, Instant now) {
        Map<AvailabilitySubject, AppStateMachine> apps = new LinkedHashMap<>();
        Map<Key, AppStateMachine> machines = new LinkedHashMap<>();
        Set<Finding.Subject> failing = new LinkedHashSet<>();
        for (ObservedApp app : observed) {
            Key key = new Key(app.subject(), "");
            AppStateMachine own = last.next(key, app.signal(), now);
            machines.put(key, own);
            apps.put(app.subject(), own);
            if (own.state() == AppState.FAILING && app.subject().getKind().equals(AppSubjects.DEVICE)) {
                failing.add(DeviceHealth.subject(app.subject().getName()));
            }
            for (ObservedApp.Part part : app.services()) {
                Key service = new Key(app.subject(), part.name());
                AppStateMachine machine = last.next(service, part.signal(), now);
                machines.put(service, machine);
                if (machine.state() == AppState.FAILING) {
                    failing.add(part.findings());
                }
            }
        }
        last = new Snapshot(now, machines, failing);
        return apps;
    }

    /** Returns the state that an observation leads to, without remembering it. */
    public CurrentState current(ObservedApp app, Instant now) {
        Snapshot known = last;
        AppStateMachine own = known.next(new Key(app.subject(), ""), app.signal(), now);
        List<CurrentState.ServiceState> services = new ArrayList<>();
        for (ObservedApp.Part part : app.services()) {
            AppStateMachine machine = known.next(new Key(app.subject(), part.name()), part.signal(), now);
            services.add(new CurrentState.ServiceState(
                    part.name(), machine.state(), machine.reason().cause(), part.probe(), part.ports()));
        }
        return new CurrentState(
                own.state(), own.since(), own.reason().code(), own.reason().cause(), own.recoveringSince(), services);
    }

    /** Returns the services, projects and devices that had an incident at the last observation. */
    public Set<Finding.Subject> failing(Instant now) {
        Snapshot known = last;
        return known.holdsAt(now) ? known.failing() : Set.of();
    }
}
