package io.skep.operations.usage;

import io.skep.certs.PrivateFiles;
import io.skep.control.status.state.AppStateMachine;
import io.skep.control.status.state.AppStates;
import io.skep.linux.AtomicFiles;
import io.skep.wire.AvailabilityLog;
import io.skep.wire.AvailabilitySubject;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One manager's record of the apps' states, in memory and in one file.
 *
 * <p>The file is replaced every ten minutes, and after a change as soon as a limit on the write rate allows, which
 * spares SD cards. At most {@value #APPS_MAX} apps are recorded; removed ones give way first. Thread-safe.
 */
public final class AvailabilityHistory {
    public static final int APPS_MAX = 1000;

    private static final Logger LOG = LoggerFactory.getLogger(AvailabilityHistory.class);
    private static final int SPANS_MAX = 20_000;
    private static final int APP_SPANS_MAX = 500;
    private static final int SAVE_SECONDS_MAX = 600;
    private static final int SAVED_BYTES_PER_SECOND = 500;

    private final Path dataRoot;
    private final Map<AvailabilitySubject, AppTimeline> apps = new LinkedHashMap<>();
    private @Nullable String clusterId;
    private Map<AvailabilitySubject, AppStateMachine> states = Map.of();
    private long observedAt;
    private long savedAt;
    private int savedBytes;
    private boolean changed;

    AvailabilityHistory(Path dataRoot) {
        this.dataRoot = dataRoot;
    }

    private static Path file(Path dataRoot) {
        return UsageHistory.directory(dataRoot).resolve("availability");
    }

    /** Returns what was last saved; nothing if the file is damaged, which its checksum shows. */
    public static AvailabilityLog saved(Path dataRoot) {
        try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(Files.readAllBytes(file(dataRoot))))) {
            return AvailabilityLog.parseFrom(in.readAllBytes());
        } catch (NoSuchFileException _) {
            return AvailabilityLog.getDefaultInstance();
        } catch (IOException e) {
            LOG.warn("availability: failed to read {}: {}", file(dataRoot), e.toString());
            return AvailabilityLog.getDefaultInstance();
        }
    }

    /** Records an observation of all apps, and returns whether it follows the last one without a gap. */
    synchronized boolean add(String cluster, long epochSecond, Map<AvailabilitySubject, AppStateMachine> current) {
        if (!cluster.equals(clusterId)) {
            clusterId = cluster;
            apps.clear();
            observedAt = 0;
            merge(saved(dataRoot));
        }
        boolean continuous = Math.abs(epochSecond - observedAt) <= AppStates.OBSERVATION_SECONDS_MAX;
        if (continuous) {
            apps.forEach((app, timeline) -> {
                int before = timeline.size();
                record(timeline, states.get(app), current.get(app), epochSecond);
                changed |= timeline.size() != before;
            });
        }
        states = current;
        observedAt = epochSecond;
        admit();
        if (Math.abs(epochSecond - savedAt)
                >= (changed ? Math.min(savedBytes / SAVED_BYTES_PER_SECOND, SAVE_SECONDS_MAX) : SAVE_SECONDS_MAX)) {
            save();
        }
        return continuous;
    }

    private void record(
            AppTimeline timeline, @Nullable AppStateMachine before, @Nullable AppStateMachine after, long now) {
        timeline.fill(
                AvailabilitySpans.during(before == null ? StateSpans.REMOVED : StateSpans.of(before), observedAt, now));
        if (before != null && after != null && !after.since().equals(before.since())) {
            timeline.correct(
                    AvailabilitySpans.during(StateSpans.of(after), after.since().getEpochSecond(), now));
        }
    }

    private void admit() {
        List<AvailabilitySubject> added =
                states.keySet().stream().filter(app -> !apps.containsKey(app)).toList();
        apps.keySet().stream()
                .filter(app -> !states.containsKey(app))
                .limit(Math.max(0, apps.size() + added.size() - APPS_MAX))
                .toList()
                .forEach(apps::remove);
        added.stream().limit(APPS_MAX - apps.size()).forEach(app -> apps.put(app, new AppTimeline()));
    }

    /** Fills the gaps with what another manager of this cluster has observed. */
    synchronized void merge(AvailabilityLog other) {
        if (!other.getClusterId().equals(clusterId)) {
            return;
        }
        for (AvailabilityLog.App app : other.getAppsList()) {
            if (apps.size() < APPS_MAX || apps.containsKey(app.getSubject())) {
                StateSpans.read(app).forEach(apps.computeIfAbsent(app.getSubject(), _ -> new AppTimeline())::fill);
                changed = true;
            }
        }
    }

    public synchronized AvailabilityLog log() {
        if (clusterId == null) {
            return saved(dataRoot);
        }
        AvailabilityLog.Builder log = AvailabilityLog.newBuilder().setClusterId(clusterId);
        apps.forEach((app, timeline) -> log.addAppsBuilder().setSubject(app).addAllStates(timeline.spans()));
        return log.build();
    }

    synchronized void save() {
        if (apps.isEmpty()) {
            return;
        }
        int spansMax = Math.min(APP_SPANS_MAX, SPANS_MAX / apps.size());
        apps.entrySet()
                .removeIf(app -> !states.containsKey(app.getKey())
                        && app.getValue().removedSeconds() > AppTimeline.KEPT_SECONDS);
        apps.values().forEach(timeline -> timeline.trim(spansMax));
        savedAt = observedAt;
        changed = false;
        try {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            try (OutputStream out = new GZIPOutputStream(bytes)) {
                log().writeTo(out);
            }
            savedBytes = bytes.size();
            PrivateFiles.createDirectory(UsageHistory.directory(dataRoot));
            AtomicFiles.write(file(dataRoot), bytes.toByteArray());
        } catch (IOException e) {
            LOG.warn("availability: failed to write {}: {}", file(dataRoot), e.toString());
        }
    }
}
