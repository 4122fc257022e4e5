package io.skep.operations.usage;

import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AllocatedSpace;
import io.skep.linux.DiskSpace;
import io.skep.wire.UsageSubject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the writable layers and local volumes of services. That visits every file, so it runs in the background, and
 * less often the longer it takes. Bind mounts and network storage are left alone, so that their disks can sleep.
 */
final class ServiceDiskUsage {
    private static final Logger LOG = LoggerFactory.getLogger(ServiceDiskUsage.class);
    private static final Duration PAUSE_MIN = Duration.ofMinutes(10);
    private static final Duration PAUSE_MAX = Duration.ofHours(24);
    private static final int PAUSE_FACTOR = 5000;

    private final Map<UsageSubject, Measurement> measurements = new ConcurrentHashMap<>();
    private @Nullable Thread worker;

    private record Measurement(long bytes, long expiryNanos) {
        boolean isExpired() {
            return System.nanoTime() - expiryNanos > 0;
        }
    }

    /** Reports the last known sizes at once, and new ones from another thread. */
    void report(Volumes volumes, Map<UsageSubject, List<Container>> services, ObjLongConsumer<UsageSubject> sizes) {
        // A service in a crash loop is not measured again each time that it runs.
        measurements.entrySet().removeIf(each -> each.getValue().isExpired() && !services.containsKey(each.getKey()));
        Map<UsageSubject, List<Container>> due = new HashMap<>();
        services.forEach((service, containers) -> {
            Measurement last = measurements.get(service);
            if (last != null) {
                sizes.accept(service, last.bytes());
            }
            if (last == null || last.isExpired()) {
                due.put(service, containers);
            }
        });
        if (!due.isEmpty() && (worker == null || !worker.isAlive())) {
            worker = Thread.ofPlatform()
                    .daemon()
                    .name("disk-usage")
                    .start(() -> due.forEach((service, containers) -> measure(volumes, service, containers, sizes)));
        }
    }

    private void measure(
            Volumes volumes, UsageSubject service, List<Container> containers, ObjLongConsumer<UsageSubject> sizes) {
        long start = System.nanoTime();
        try {
            long bytes = sizeBytes(volumes, containers);
            long pause =
                    Math.clamp((System.nanoTime() - start) * PAUSE_FACTOR, PAUSE_MIN.toNanos(), PAUSE_MAX.toNanos());
            measurements.put(service, new Measurement(bytes, System.nanoTime() + pause));
            sizes.accept(service, bytes);
        } catch (EngineException e) {
            LOG.debug("usage: failed to measure service {}: {}", service.getName(), e.getMessage());
        }
    }

    private static long sizeBytes(Volumes volumes, List<Container> containers) {
        long bytes = 0;
        Set<String> names = new HashSet<>();
        for (Container container : containers) {
            String layer = container.layerDirectories().get("UpperDir");
            bytes += layer == null ? 0 : AllocatedSpace.bytes(Path.of(layer));
            container.record().getMountsList().forEach(mount -> names.add(mount.getName()));
        }
        for (Volume volume : volumes.all()) {
            if (names.contains(volume.getName()) && VolumeGeneration.appliesTo(volume)) {
                Path data = Path.of(volume.getMountpoint());
                // An open directory would keep a replica from being unmounted.
                bytes += ReplicaData.includes(volume) ? DiskSpace.of(data).usedBytes() : AllocatedSpace.bytes(data);
            }
        }
        return bytes;
    }
}
