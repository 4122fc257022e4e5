package io.skep.simulation.workload;

import com.google.protobuf.Duration;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Annotations;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.ContainerSpec;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.EndpointSpec;
import io.skep.wire.FileTarget;
import io.skep.wire.GlobalJob;
import io.skep.wire.GlobalService;
import io.skep.wire.IPAMConfig;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Platform;
import io.skep.wire.PortConfig;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.ReplicatedService;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateConfig.FailureAction;
import io.skep.wire.UpdateConfig.UpdateOrder;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** Generates random service, job and network specs, and changes to them. */
public final class SpecGenerator {
    private static final int REPLICAS_MAX = 8;
    private static final long GIBIBYTE = 1L << 30;

    private final List<String> images;
    private int names;

    public SpecGenerator(List<String> images) {
        this.images = images;
    }

    public static <T extends com.google.protobuf.Message> List<T> sorted(ClusterState state, Kind<T> kind) {
        return state.table(kind).values().stream()
                .sorted((a, b) -> kind.id(a).compareTo(kind.id(b)))
                .toList();
    }

    public static <T> @Nullable T pick(List<T> from, Random random) {
        return from.isEmpty() ? null : from.get(random.nextInt(from.size()));
    }

    public static <T> T pickOne(List<T> from, Random random) {
        return from.get(random.nextInt(from.size()));
    }

    public Annotations.Builder named(String kind) {
        return Annotations.newBuilder().setName(kind + names++);
    }

    public CreateNetworkRequest.Builder network(Random random) {
        NetworkSpec.Builder spec = NetworkSpec.newBuilder().setAnnotations(named("net"));
        if (random.nextBoolean()) {
            spec.getIpamBuilder()
                    .addConfigs(IPAMConfig.newBuilder().setSubnet("172.20." + random.nextInt(200) + ".0/28"));
        }
        return CreateNetworkRequest.newBuilder().setSpec(spec);
    }

    private String image(Random random) {
        return pickOne(images, random) + ":" + random.nextInt(3);
    }

    static Duration.Builder seconds(int seconds) {
        return Duration.newBuilder().setSeconds(seconds);
    }

    public void change(ServiceSpec.Builder spec, ClusterState state, Random random) {
        TaskSpec.Builder task = spec.getTaskBuilder();
        switch (random.nextInt(6)) {
            case 0, 1, 2 -> task.getContainerBuilder().setImage(image(random));
            case 3 -> task.setForceUpdate(task.getForceUpdate() + 1);
            case 4 -> {
                task.getContainerBuilder().clearSecrets().clearConfigs();
                addData(task, state, random);
            }
            default -> {
                task.getPlacementBuilder().clearConstraints();
                constrain(task, random);
            }
        }
    }

    private static void constrain(TaskSpec.Builder task, Random random) {
        switch (random.nextInt(4)) {
            case 0 -> task.getPlacementBuilder().addConstraints("node.labels.zone==a");
            case 1 -> task.getPlacementBuilder().addConstraints("node.labels.zone!=a");
            case 2 -> task.getPlacementBuilder().addConstraints("node.role==worker");
            default -> task.getPlacementBuilder().addConstraints("node.hostname!=w1");
        }
    }

    private static void addData(TaskSpec.Builder task, ClusterState state, Random random) {
        ContainerSpec.Builder container = task.getContainerBuilder();
        Secret secret = pick(sorted(state, Kind.SECRET), random);
        if (secret != null) {
            container.addSecrets(SecretReference.newBuilder()
                    .setSecretId(secret.getId())
                    .setSecretName(secret.getSpec().getAnnotations().getName())
                    .setFile(FileTarget.newBuilder()
                            .setName("secret")
                            .setUid("0")
                            .setGid("0")));
        }
        Config config = pick(sorted(state, Kind.CONFIG), random);
        if (config != null && random.nextBoolean()) {
            container.addConfigs(ConfigReference.newBuilder()
                    .setConfigId(config.getId())
                    .setConfigName(config.getSpec().getAnnotations().getName())
                    .setFile(FileTarget.newBuilder()
                            .setName("config")
                            .setUid("0")
                            .setGid("0")));
        }
    }

    public ServiceSpec service(ClusterState state, Random random) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder()
                .setAnnotations(named("s"))
                .setTask(TaskSpec.newBuilder()
                        .setContainer(ContainerSpec.newBuilder().setImage(image(random))));
        if (random.nextInt(4) == 0) {
            spec.setGlobal(GlobalService.getDefaultInstance());
        } else {
            spec.setReplicated(ReplicatedService.newBuilder().setReplicas(1L + random.nextInt(REPLICAS_MAX)));
        }
        UpdateConfig.Builder update = UpdateConfig.newBuilder()
                .setParallelism(random.nextInt(3))
                .setOrder(random.nextBoolean() ? UpdateOrder.START_FIRST : UpdateOrder.STOP_FIRST)
                .setFailureAction(FailureAction.forNumber(random.nextInt(3)))
                .setMonitor(seconds(random.nextInt(6)))
                .setDelay(seconds(random.nextInt(3)));
        spec.setUpdate(update).setRollback(update);
        TaskSpec.Builder task = spec.getTaskBuilder();
        if (random.nextInt(3) == 0) {
            constrain(task, random);
        }
        if (random.nextInt(5) == 0) {
            task.getPlacementBuilder()
                    .addPlatforms(Platform.newBuilder()
                            .setOs("linux")
                            .setArchitecture(random.nextBoolean() ? "x86_64" : "aarch64"));
        }
        if (random.nextInt(5) == 0) {
            task.getPlacementBuilder().setMaxReplicas(1L + random.nextInt(2));
        }
        if (random.nextInt(5) == 0) {
            task.getResourcesBuilder().getReservationsBuilder().setNanoCpus(1_500_000_000L);
        }
        if (random.nextInt(4) == 0) {
            spec.setEndpoint(EndpointSpec.newBuilder()
                    .addPorts(PortConfig.newBuilder()
                            .setTargetPort(80)
                            .setPublishedPort(random.nextInt(3) == 0 ? 0 : 8080 + random.nextInt(2))
                            .setPublishMode(
                                    random.nextBoolean()
                                            ? PortConfig.PublishMode.HOST
                                            : PortConfig.PublishMode.INGRESS)));
        }
        if (random.nextInt(2) == 0) {
            task.setRestart(RestartPolicy.newBuilder()
                    .setCondition(RestartPolicy.RestartCondition.forNumber(random.nextInt(3)))
                    .setMaxAttempts(random.nextInt(3))
                    .setDelay(Duration.newBuilder()
                            .setNanos(random.nextInt(900_000_000))
                            .setSeconds(random.nextInt(4))));
        }
        if (random.nextInt(3) == 0) {
            Network network = pick(userNetworks(state), random);
            if (network != null) {
                task.addNetworks(NetworkAttachmentConfig.newBuilder().setTarget(network.getId()));
            }
        }
        if (random.nextInt(2) == 0) {
            addData(task, state, random);
        }
        if (random.nextInt(6) == 0) {
            spec.clearUpdate().clearRollback();
            if (random.nextBoolean()) {
                spec.setGlobalJob(GlobalJob.getDefaultInstance());
            } else {
                spec.setReplicatedJob(ReplicatedJob.newBuilder()
                        .setMaxConcurrent(1L + random.nextInt(3))
                        .setTotalCompletions(1L + random.nextInt(5)));
            }
            spec.getTaskBuilder()
                    .getRestartBuilder()
                    .setCondition(RestartPolicy.RestartCondition.ON_FAILURE)
                    .setMaxAttempts(0);
        }
        return spec.build();
    }

    /** Returns a service that competes for scarce resources: addresses, published ports and memory. */
    public ServiceSpec demandingService(ClusterState state, Random random) {
        ServiceSpec.Builder spec = service(state, random).toBuilder();
        publish(spec, random);
        attach(spec.getTaskBuilder(), state, random);
        reserve(spec.getTaskBuilder(), random);
        return spec.build();
    }

    /** Returns a job whose tasks may fail permanently or be retried a few times. */
    public ServiceSpec job(ClusterState state, Random random) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder()
                .setAnnotations(named("job"))
                .setTask(TaskSpec.newBuilder()
                        .setContainer(ContainerSpec.newBuilder().setImage(image(random)))
                        .setRestart(RestartPolicy.newBuilder()
                                .setCondition(
                                        random.nextBoolean()
                                                ? RestartPolicy.RestartCondition.NONE
                                                : RestartPolicy.RestartCondition.ON_FAILURE)
                                .setMaxAttempts(random.nextInt(3))
                                .setDelay(seconds(random.nextInt(4)))));
        if (random.nextInt(3) == 0) {
            spec.setGlobalJob(GlobalJob.getDefaultInstance());
        } else {
            spec.setReplicatedJob(ReplicatedJob.newBuilder()
                    .setMaxConcurrent(1L + random.nextInt(3))
                    .setTotalCompletions(1L + random.nextInt(6)));
        }
        if (random.nextInt(3) == 0) {
            attach(spec.getTaskBuilder(), state, random);
            reserve(spec.getTaskBuilder(), random);
        }
        return spec.build();
    }

    /** Changes the ports, networks or reservations of a service. */
    public static void changeRequirements(ServiceSpec.Builder spec, ClusterState state, Random random) {
        switch (random.nextInt(4)) {
            case 0, 1 -> publish(spec, random);
            case 2 -> attach(spec.getTaskBuilder(), state, random);
            default -> reserve(spec.getTaskBuilder(), random);
        }
    }

    private static void publish(ServiceSpec.Builder spec, Random random) {
        if (spec.hasReplicatedJob() || spec.hasGlobalJob()) {
            return;
        }
        EndpointSpec.Builder endpoint = spec.getEndpointBuilder().clearPorts().clearMode();
        boolean host = random.nextInt(4) == 0;
        int count = random.nextInt(3);
        for (int i = 0; i < count; i++) {
            endpoint.addPorts(PortConfig.newBuilder()
                    .setTargetPort(80 + i)
                    .setPublishedPort(random.nextInt(3) == 0 ? 0 : 8080 + 2 * random.nextInt(3) + i)
                    .setPublishMode(host ? PortConfig.PublishMode.HOST : PortConfig.PublishMode.INGRESS));
        }
    }

    static void attach(TaskSpec.Builder task, ClusterState state, Random random) {
        task.clearNetworks();
        List<Network> networks = userNetworks(state);
        int count = Math.min(networks.size(), random.nextInt(3));
        int first = count == 0 ? 0 : random.nextInt(networks.size());
        for (int i = 0; i < count; i++) {
            task.addNetworks(NetworkAttachmentConfig.newBuilder()
                    .setTarget(networks.get((first + i) % networks.size()).getId()));
        }
    }

    private static void reserve(TaskSpec.Builder task, Random random) {
        task.getResourcesBuilder().getReservationsBuilder().setMemoryBytes(random.nextInt(4) * GIBIBYTE);
    }

    /** Returns the user-defined networks. */
    public static List<Network> userNetworks(ClusterState state) {
        return sorted(state, Kind.NETWORK).stream()
                .filter(network -> network.getSpec().getAnnotations().getName().startsWith("net"))
                .toList();
    }
}
