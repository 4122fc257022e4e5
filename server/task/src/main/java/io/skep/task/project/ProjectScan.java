package io.skep.task.project;

import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.project.LocalProject;
import io.skep.engine.project.LocalProject.Member;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.task.container.ContainerStates;
import io.skep.task.container.TaskContainer;
import io.skep.task.project.CrashHistory.CrashLoop;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProjectContainer.State;
import io.skep.wire.ReportedProject;
import io.skep.wire.ReportedProjects;
import io.skep.wire.ReportedUpdates;
import java.net.InetAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;

/** One pass over the engine's projects. */
final class ProjectScan {
    private static final int TEXT_LENGTH_MAX = 300;
    private static final int MOUNTS_MAX = 32;
    private static final int FILES_MAX = 16;

    /** An owner's backup script may pause a container for a few minutes. */
    private static final Duration PAUSE_MAX = Duration.ofMinutes(10);

    private final ReportedProjects.Builder report = ReportedProjects.newBuilder();
    private final Map<String, InetAddress> addresses = new HashMap<>();
    private final Containers containers;
    private final Map<String, String> drivers;
    private final OwnProxies proxies;
    private final CrashHistory crashes;
    private final Function<ContainerRecord, Map<String, String>> labels;
    private final Function<String, ReportedUpdates> updates;
    private final Instant now;
    private Instant validUntil = Instant.MAX;

    /** @param labels returns a container's labels for the proxy */
    ProjectScan(
            Containers containers,
            Map<String, String> drivers,
            CrashHistory crashes,
            Function<ContainerRecord, Map<String, String>> labels,
            Function<String, ReportedUpdates> updates,
            Instant now) {
        this.updates = updates;
        this.containers = containers;
        this.drivers = drivers;
        this.proxies = new OwnProxies(containers, drivers);
        this.crashes = crashes;
        this.labels = labels;
        this.now = now;
    }

    /** Returns the addresses of the running services, by {@link ProjectMember#serviceId}. */
    Map<String, InetAddress> addresses() {
        return addresses;
    }

    /** Returns when a crash loop ends or a pause becomes too long, unless another event comes first. */
    Instant validUntil() {
        return validUntil;
    }

    /** @param withRemains the projects that count as down if they have no container */
    ReportedProjects run(String nodeId, List<String> withRemains) {
        int bytes = 0;
        Set<String> members = new HashSet<>();
        Set<String> down = new TreeSet<>(withRemains);
        for (LocalProject project : LocalProject.all(containers)) {
            down.remove(project.name());
            project.members().forEach(member -> members.add(member.record().getId()));
            ReportedProject described = describe(nodeId, project);
            if (bytes + described.getSerializedSize() > ProjectMember.REPORT_BYTES_MAX) {
                report.setOmitted(report.getOmitted() + 1);
            } else {
                bytes += described.getSerializedSize();
                report.addProjects(described);
            }
        }
        containers.listed().stream()
                .filter(container -> !members.contains(container.id()) && ContainerStates.isRunning(container))
                .map(Container::record)
                .filter(record -> !record.getConfig().containsLabels(TaskContainer.LABEL_TASK))
                .map(this::waysInto)
                .filter(each ->
                        each.getPortsCount() > 0 || !each.getLanNetwork().isEmpty())
                .sorted(Comparator.comparing(ProjectContainer::getName))
                .limit(ProjectMember.PLAIN_CONTAINERS_MAX)
                .forEach(report::addPlain);
        down.stream().limit(ProjectMember.DOWN_PROJECTS_MAX).forEach(report::addDown);
        return report.build();
    }

    private ProjectContainer waysInto(ContainerRecord record) {
        ProjectContainer.Builder summary = ProjectContainer.newBuilder().setName(record.getName());
        new ContainerNetworking(record, containers, drivers).describe(summary);
        return summary.build();
    }

    private ReportedProject describe(String nodeId, LocalProject project) {
        Member newest = Collections.max(
                project.members(),
                Comparator.comparing(member -> Times.of(member.record().getCreated())));
        ReportedProject.Builder described =
                ReportedProject.newBuilder().setName(project.name()).setStandalone(project.standalone());
        ReportedUpdates known = updates.apply(project.name());
        if (!known.equals(ReportedUpdates.getDefaultInstance())) {
            described.setUpdates(known);
        }
        if (!project.standalone()) {
            described.setDirectory(newest.label(ProjectMember.DIRECTORY));
            Stream.of(newest.label(ProjectMember.FILES).split(",", -1))
                    .filter(file -> !file.isEmpty())
                    .limit(FILES_MAX)
                    .forEach(described::addFiles);
        }
        for (Member member : project.members()) {
            ContainerRecord record = member.record();
            ProjectContainer.Builder summary = described
                    .addContainersBuilder()
                    .setId(record.getId())
                    .setName(record.getName())
                    .setService(member.place().service())
                    .setNumber(member.place().number())
                    .setImage(record.getConfig().getImage())
                    .setImageId(record.getImageId())
                    .setHealthChecked(record.getState().hasHealth())
                    .addAllPages(proxies.pagesOf(record))
                    .putAllLabels(labels.apply(record));
            record.getMountsList().stream()
                    .limit(MOUNTS_MAX)
                    .forEach(mount -> summary.addMountsBuilder()
                            .setType(mount.getType())
                            .setSource(mount.getName().isEmpty() ? mount.getSource() : mount.getName())
                            .setTarget(mount.getDestination())
                            .setWritable(mount.getWritable()));
            describeState(member.container().isPausedBriefly() ? asRunning(record) : record, summary);
            ContainerNetworking networking = new ContainerNetworking(record, containers, drivers);
            networking.describe(summary);
            if (record.getState().getPid() != 0) {
                summary.setAddress(
                        summary.getLanNetwork().equals("host")
                                ? "127.0.0.1"
                                : networking
                                        .address()
                                        .map(InetAddress::getHostAddress)
                                        .orElse(""));
                networking
                        .address()
                        .ifPresent(address -> addresses.putIfAbsent(
                                ProjectMember.serviceId(nodeId, project.name(), summary.getService()), address));
            }
        }
        return described.build();
    }

    /** The pause of a backup is no outage, and must not withdraw a route. */
    private static ContainerRecord asRunning(ContainerRecord record) {
        return record.toBuilder()
                .setState(record.getState().toBuilder().setStatus(ContainerStatus.RUNNING))
                .build();
    }

    private void describeState(ContainerRecord record, ProjectContainer.Builder summary) {
        ContainerState state = record.getState();
        CrashLoop loop = crashes.loopOf(record.getId(), state.getRestartCount())
                .filter(found -> lasts(found, state))
                .orElse(null);
        if (loop != null) {
            summary.setState(State.CRASH_LOOP).setCause(loop.cause()).setSince(Times.of(loop.since()));
            return;
        }
        summary.setState(stateOf(state))
                .setSince(
                        state.getPid() != 0
                                ? state.getStartedAt()
                                : state.hasFinishedAt() ? state.getFinishedAt() : record.getCreated());
        if (summary.getState() == State.FAILED || summary.getState() == State.CRASH_LOOP) {
            String cause = state.getError().isEmpty()
                    ? "exit code " + state.getExitCode() + (state.getOomKilled() ? ", out of memory" : "")
                    : state.getError();
            summary.setCause(cause.substring(0, Math.min(cause.length(), TEXT_LENGTH_MAX)));
        } else if (summary.getState() == State.STOPPED && state.getStoppedAtShutdown()) {
            summary.setCause("its host was shut down, and it has no restart policy")
                    .setNeglected(!state.getStoppedByUser());
        } else if (summary.getState() == State.PAUSED) {
            Instant since = crashes.pausedSince(record.getId(), now);
            summary.setSince(Times.of(since)).setNeglected(!isAhead(since.plus(PAUSE_MAX)));
        }
    }

    private boolean lasts(CrashLoop loop, ContainerState state) {
        if (state.getStatus() != ContainerStatus.RUNNING) {
            return state.getStatus() == ContainerStatus.RESTARTING;
        }
        return isAhead(Times.of(state.getStartedAt()).plus(loop.stable()));
    }

    /** Returns whether a moment at which the report changes is still to come. */
    private boolean isAhead(Instant end) {
        if (end.isAfter(now) && end.isBefore(validUntil)) {
            validUntil = end;
        }
        return end.isAfter(now);
    }

    private static State stateOf(ContainerState state) {
        return switch (state.getStatus()) {
            case RUNNING ->
                ContainerStates.isUnhealthy(state)
                        ? State.UNHEALTHY
                        : ContainerStates.isStarting(state) ? State.STARTING : State.RUNNING;
            case PAUSED -> State.PAUSED;
            case RESTARTING ->
                state.getError().isEmpty() || state.getRestartCount() < CrashHistory.CRASHES
                        ? State.STARTING
                        : State.CRASH_LOOP;
            case CREATED -> state.getError().isEmpty() ? State.STOPPED : State.FAILED;
            case REMOVING, DEAD, UNRECOGNIZED -> State.STOPPED;
            case EXITED -> {
                if (state.getStoppedByUser() || state.getStoppedAtShutdown()) {
                    yield State.STOPPED;
                } else if (state.getSupposedToRun()) {
                    // Its exit code is still that of the stop before this start.
                    yield State.STARTING;
                }
                yield state.getExitCode() == 0 && state.getError().isEmpty() ? State.COMPLETED : State.FAILED;
            }
        };
    }
}
