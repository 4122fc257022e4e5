package io.skep.simulation.cluster;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.simulation.invariants.AcknowledgedWrites;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import io.skep.wire.VolumeSurvey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;

/** The stack file of {@link ActivitySimulation}: a database with up to three mounts, and perhaps a web service. */
final class ActivityStack {
    static final String NAME = "shop";
    static final String DATABASE = "shop_db";
    static final String DATA = "shop_data";

    private static final String WAL = "shop_wal";
    private static final String PATH = "/srv/shop";
    private static final int TIMEOUT_SECONDS = 120;

    /** The mounts of the database when it is first deployed. */
    enum Layout {
        ONE_REPLICATED,
        REPLICATED,
        PINNED,
        MIXED,
        HOST_PATH;

        List<String> sources() {
            return switch (this) {
                case ONE_REPLICATED -> List.of(DATA);
                case REPLICATED, PINNED, MIXED -> List.of(DATA, WAL);
                case HOST_PATH -> List.of(PATH, DATA);
            };
        }

        List<String> replicated() {
            return switch (this) {
                case ONE_REPLICATED, MIXED -> List.of(DATA);
                case REPLICATED -> sources();
                case PINNED, HOST_PATH -> List.of();
            };
        }
    }

    private final ActivityCluster cluster;
    private final Layout layout;

    /** The first names of each service's volumes. */
    private final Map<String, List<String>> mounts = new TreeMap<>();

    /** The present names of the renamed volumes, by their first ones. */
    private final Map<String, String> names = new HashMap<>();

    private int version;

    ActivityStack(ActivityCluster cluster, Layout layout, Random random) {
        this.cluster = cluster;
        this.layout = layout;
        this.version = random.nextInt(2);
        mounts.put(DATABASE, layout.sources());
        if (random.nextInt(3) == 0) {
            mounts.put("shop_web", List.of(random.nextBoolean() ? DATA : "shop_files"));
        }
    }

    Set<String> services() {
        return mounts.keySet();
    }

    List<String> sources(String service) {
        return mounts.getOrDefault(service, List.of()).stream()
                .map(first -> names.getOrDefault(first, first))
                .toList();
    }

    /** Returns the records of a service's mounts, as far as they exist. */
    List<VolumeRecord> volumes(String service) {
        List<VolumeRecord> all = SpecGenerator.sorted(cluster.state(), Kind.VOLUME);
        return sources(service).stream()
                .flatMap(source -> all.stream()
                        .filter(volume -> AcknowledgedWrites.source(volume).equals(source)))
                .toList();
    }

    /** Edits the file after a rename. */
    void followRenames() {
        for (VolumeRecord volume : cluster.state().volumes().values()) {
            String first = AcknowledgedWrites.firstName(volume.getName());
            VolumeRename rename = volume.getRename();
            if (rename.getPhase() == VolumeRename.Phase.COMPLETED
                    && rename.getFrom().equals(names.getOrDefault(first, first))) {
                names.put(first, rename.getTo());
            }
        }
    }

    /** Returns whether each service has the mounts of the file, and a version that works. */
    boolean isDeployed() {
        return services().stream().allMatch(this::isDeployed);
    }

    private boolean isDeployed(String service) {
        ContainerSpec container = Objects.requireNonNullElse(
                        cluster.state().services().byName(service), Service.getDefaultInstance())
                .getSpec()
                .getTask()
                .getContainer();
        return !container.getImage().endsWith(SafeUpdateSimulation.BROKEN)
                && container.getMountsList().stream()
                        .map(Mount::getSource)
                        .toList()
                        .equals(sources(service));
    }

    /** Returns the command that deploys the next version. Most plain ones come from skep compose up. */
    Command.Builder deployment(boolean safe, boolean broken) {
        String image = "app:" + version++ + (broken ? SafeUpdateSimulation.BROKEN : "");
        Command.Builder command = surveyed();
        StartStackUpdate.Builder start = command.getChangeStackUpdateBuilder()
                .setStack(NAME)
                .getStartBuilder()
                .setPlain(!safe)
                .setCopyIfCheap(!safe && version % 3 != 0);
        start.getTimeoutBuilder().setSeconds(TIMEOUT_SECONDS);
        services().forEach(service -> start.addServices(spec(service, image)));
        return command;
    }

    /** Returns a command with what the API learns from the nodes that it reaches. */
    Command.Builder surveyed() {
        Command.Builder command = Command.newBuilder();
        VolumeSurvey.Builder survey = command.getVolumeSurveyBuilder();
        for (ActivityCluster.Host host : cluster.hosts) {
            if (!host.reachesLeader()) {
                continue;
            }
            survey.addNodeIds(host.id);
            for (String source : cluster.volumes.names()) {
                boolean exists = cluster.volumes.find(host.id, source) != null;
                survey.addRememberedBuilder().setPath(source).setNodeId(host.id).setExists(exists);
                if (exists && !source.equals(PATH) && cluster.state().volumes().get(source) == null) {
                    survey.addCopiesBuilder().setName(source).setNodeId(host.id);
                }
            }
        }
        return command;
    }

    private ServiceSpec spec(String service, String image) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder()
                .setName(service)
                .putLabels(StackLabels.NAMESPACE, NAME)
                .putLabels(SkepLabel.VOLUMES.key(), MountLabels.KEEP);
        spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP.key(), version % 2 == 0 ? "stop" : "pause");
        spec.getReplicatedBuilder().setReplicas(1);
        spec.getTaskBuilder()
                .getRestartBuilder()
                .setCondition(RestartPolicy.RestartCondition.ANY)
                .getDelayBuilder()
                .setSeconds(1);
        ContainerSpec.Builder container =
                spec.getTaskBuilder().getContainerBuilder().setImage(image);
        for (String source : sources(service)) {
            Mount.Builder mount = container.addMountsBuilder().setSource(source);
            String first = AcknowledgedWrites.firstName(source);
            if (source.equals(PATH)) {
                mount.setType(Mount.Type.BIND).setTarget(PATH);
                spec.getAnnotationsBuilder()
                        .putLabels(SkepLabel.DATA_MOUNTS.key(), PATH)
                        .putLabels(SkepLabel.BACKUP_MOUNTS.key(), PATH);
            } else {
                mount.setType(Mount.Type.VOLUME).setTarget("/" + first);
            }
            if (layout.replicated().contains(first)) {
                mount.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), "replicated");
            }
        }
        return spec.build();
    }
}
