package io.skep.proxy;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when a device is {@linkplain DeviceDiagnosis diagnosed}, and reports the causes as node conditions. New
 * settings get one TLS handshake, unless probes are off. A request could wake a device's disks, so it is sent only
 * after clients' requests have all failed.
 *
 * <p>Thread-safe. One background thread diagnoses the devices in turn.
 */
final class DeviceCheck {
    private static final Logger LOG = LoggerFactory.getLogger(DeviceCheck.class);
    private static final Duration PAUSE = Duration.ofMinutes(2);

    private static final class Device {
        private final DeviceDiagnosis diagnosis;
        private DeviceDiagnosis.@Nullable Cause cause;
        private boolean handshakeDue;
        private boolean requestDue;
        private long nextHandshakeNanos = System.nanoTime();
        private long nextRequestNanos = System.nanoTime();

        Device(DeviceDiagnosis diagnosis, boolean handshakeDue) {
            this.diagnosis = diagnosis;
            this.handshakeDue = handshakeDue;
        }
    }

    private record Turn(Device device, boolean mayRequest) {}

    private final Path directory;
    private final HaproxyApi api;
    private final NodeConditions conditions;
    private final Map<ProxyRoute, Device> devices = new LinkedHashMap<>();
    private @Nullable Thread thread;

    DeviceCheck(Path proxyDirectory, NodeConditions conditions) {
        this.directory = proxyDirectory.resolve("trial");
        this.api = new HaproxyApi(proxyDirectory.resolve(HaproxyProcess.SOCKET));
        this.conditions = conditions;
    }

    /** Reads what HAProxy has seen since the last call. The routes must have their addresses. */
    synchronized void update(String binary, List<ProxyRoute> routes, ProxyHost host) throws IOException {
        Set<String> events = devices.isEmpty() ? Set.of() : takeEvents();
        devices.keySet().retainAll(Set.copyOf(routes));
        for (ProxyRoute route : routes) {
            DeviceUrl url = DeviceUrl.of(route);
            Device known = devices.get(route);
            if (url != null && known == null) {
                DeviceTrial trial = new DeviceTrial(binary, directory, host.publicCas(), route);
                devices.put(
                        route,
                        new Device(
                                new DeviceDiagnosis(trial, url),
                                route.hasProbe() && route.getOptions().hasTls()));
            } else if (url != null && known != null) {
                observe(known, url, event -> events.contains(event + ":" + RouteMap.key(route)));
            }
        }
        report();
        if (thread == null && devices.values().stream().anyMatch(DeviceCheck::isDue)) {
            thread = Thread.ofVirtual().name("proxy-devices").start(this::diagnose);
        }
    }

    private Set<String> takeEvents() throws IOException {
        Set<String> events = api.entries(DeviceRenderer.EVENTS).keySet();
        if (!events.isEmpty()) {
            api.setMap(DeviceRenderer.EVENTS, Map.of());
        }
        return events;
    }

    private static void observe(Device device, DeviceUrl url, Predicate<String> happened) {
        long now = System.nanoTime();
        if (happened.test("HTTPS")) {
            device.cause = new DeviceDiagnosis.Cause("redirects to HTTPS", "its https:// URL and --tls", false);
        } else if (happened.test("LOOP")) {
            device.cause = new DeviceDiagnosis.Cause(
                    "redirects each request to its own address", "--host-header " + url.authority(), false);
        } else if (happened.test("SUCCESS")) {
            device.cause = null;
        } else if (happened.test("REQUEST") && now - device.nextRequestNanos >= 0) {
            device.requestDue = true;
            device.nextRequestNanos = now + PAUSE.toNanos();
        } else if (device.cause != null && device.cause.inHandshake() && now - device.nextHandshakeNanos >= 0) {
            device.handshakeDue = true;
        }
    }

    private static boolean isDue(Device device) {
        return device.handshakeDue || device.requestDue;
    }

    private void diagnose() {
        for (Turn turn = next(); turn != null; turn = next()) {
            try {
                finish(turn, turn.device().diagnosis.find(turn.mayRequest()));
            } catch (IOException | InterruptedException | RuntimeException e) {
                // An interrupt comes from stop, which leaves no further turn.
                LOG.debug("proxy: failed to diagnose a device: {}", e.toString());
            }
        }
    }

    private synchronized @Nullable Turn next() {
        Device device =
                devices.values().stream().filter(DeviceCheck::isDue).findFirst().orElse(null);
        if (device == null) {
            thread = null;
            return null;
        }
        Turn turn = new Turn(device, device.requestDue);
        device.handshakeDue = false;
        device.requestDue = false;
        device.nextHandshakeNanos = System.nanoTime() + PAUSE.toNanos();
        return turn;
    }

    private synchronized void finish(Turn turn, DeviceDiagnosis.@Nullable Cause found) {
        DeviceDiagnosis.Cause known = turn.device().cause;
        // A handshake alone neither refutes nor refines what a request has shown.
        if (turn.mayRequest() || known == null || (found == null && known.inHandshake())) {
            turn.device().cause = found;
            report();
        }
    }

    private void report() {
        List<NodeCondition> found = new ArrayList<>();
        devices.forEach((route, device) -> {
            String name = route.getHost() + route.getPath();
            if (device.cause != null) {
                found.add(new NodeCondition(
                        NodeCondition.Type.DEVICE_ROUTE,
                        name,
                        "the device behind " + name + " " + device.cause.problem(),
                        "repeat its skep proxy route add with " + device.cause.fix()));
            }
        });
        conditions.replace(NodeCondition.Type.DEVICE_ROUTE, found);
    }

    /** Forgets all devices, and waits for the end of the current trial. */
    void stop() throws InterruptedException {
        Thread running;
        synchronized (this) {
            devices.clear();
            report();
            running = thread;
        }
        if (running != null) {
            running.interrupt();
            running.join();
        }
    }
}
