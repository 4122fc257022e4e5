package io.skep.simulation.workload;

import io.skep.simulation.workload.WorkloadMix.Feature;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.EndpointSpec;
import io.skep.wire.IPAMConfig;
import io.skep.wire.NetworkSpec;
import io.skep.wire.PortConfig;
import io.skep.wire.Resources;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateConfig.FailureAction;
import java.util.List;
import java.util.Random;

/** Adds the features of a run's {@link WorkloadMix} to generated specs. */
public final class SpecVariations {
    private static final float[] FAILURE_RATIOS = {0, 0, 0, 0.3f, 0.6f};

    private final WorkloadMix mix;

    public SpecVariations(WorkloadMix mix) {
        this.mix = mix;
    }

    /** Adds features to a service or network that is to be created. */
    public void vary(Command.Builder command, ClusterState state, Random random) {
        if (command.hasCreateService()) {
            vary(command.getCreateServiceBuilder().getSpecBuilder(), state, random);
        } else if (command.hasCreateNetwork() && mix != WorkloadMix.UNIFORM) {
            vary(command.getCreateNetworkBuilder().getSpecBuilder(), random);
        }
    }

    private void vary(ServiceSpec.Builder spec, ClusterState state, Random random) {
        if (mix.has(Feature.FITS_ANYWHERE, random)) {
            spec.getTaskBuilder().clearPlacement().clearResources();
        }
        if (mix.has(Feature.RESTART_LIMITS, random)) {
            limitRestarts(spec, random);
        }
        if (mix.has(Feature.UPDATE_POLICIES, random)) {
            setUpdatePolicies(spec, random);
        }
        if (mix.has(Feature.NETWORKS, random)) {
            SpecGenerator.attach(spec.getTaskBuilder(), state, random);
        }
        if (mix.has(Feature.UDP_PORTS, random)) {
            addUdpPort(spec, random);
        }
        if (mix.has(Feature.DNS_ROUND_ROBIN, random)) {
            switchResolution(spec);
        }
        boolean crowded = mix.focus == WorkloadMix.Focus.NODES
                || mix.focus == WorkloadMix.Focus.EVERYTHING
                || mix.focus == WorkloadMix.Focus.REQUESTS;
        if (crowded && mix.has(Feature.LARGE_RESERVATIONS, random)) {
            Resources.Builder reserved =
                    spec.getTaskBuilder().getResourcesBuilder().getReservationsBuilder();
            if (random.nextInt(3) == 0) {
                reserved.setNanoCpus(1_500_000_000L);
            } else {
                reserved.setMemoryBytes((3L + random.nextInt(3)) << 30);
            }
        }
    }

    private void vary(NetworkSpec.Builder spec, Random random) {
        spec.setAttachable(true);
        if (mix.has(Feature.ADDRESS_RANGES, random)) {
            spec.clearIpam();
            for (int subnets = 1 + random.nextInt(2); subnets > 0; subnets--) {
                // Few enough for some to overlap.
                String prefix = "172.21." + random.nextInt(6) + ".";
                IPAMConfig.Builder config = IPAMConfig.newBuilder().setSubnet(prefix + "0/28");
                if (random.nextBoolean()) {
                    config.setRange(prefix + 8 * random.nextInt(2) + "/29");
                }
                if (random.nextBoolean()) {
                    config.setGateway(prefix + (1 + random.nextInt(14)));
                }
                spec.getIpamBuilder().addConfigs(config);
            }
        }
    }

    /** Changes one setting of a service. Some changes must replace its tasks, and others must not. */
    public void change(ServiceSpec.Builder spec, Random random) {
        switch (random.nextInt(7)) {
            case 0 -> setUpdatePolicies(spec, random);
            case 1 -> limitRestarts(spec, random);
            case 2 -> spec.getAnnotationsBuilder().putLabels("revision", Integer.toString(random.nextInt(3)));
            case 3 -> spec.getTaskBuilder().getContainerBuilder().clearEnv().addEnv("A=" + random.nextInt(3));
            case 4 -> addUdpPort(spec, random);
            case 5 -> switchResolution(spec);
            default -> spec.getTaskBuilder().getPlacementBuilder().clearConstraints();
        }
    }

    private void limitRestarts(ServiceSpec.Builder spec, Random random) {
        boolean job = spec.hasReplicatedJob() || spec.hasGlobalJob();
        RestartPolicy.Builder policy = RestartPolicy.newBuilder()
                .setCondition(job || random.nextBoolean() ? RestartCondition.ON_FAILURE : RestartCondition.ANY)
                .setMaxAttempts(1 + random.nextInt(3))
                .setDelay(SpecGenerator.seconds(random.nextInt(3)));
        if (mix.has(Feature.RESTART_WINDOWS, random)) {
            // Longer than all attempts with their delays take, or a task that cannot start is restarted for ever.
            policy.setWindow(SpecGenerator.seconds(8 + random.nextInt(15)));
        }
        spec.getTaskBuilder().setRestart(policy);
    }

    /** Keeps the update order, which the slot exclusivity invariant assumes to be constant. */
    private static void setUpdatePolicies(ServiceSpec.Builder spec, Random random) {
        if (spec.hasUpdate()) {
            setPolicy(spec.getUpdateBuilder(), random);
            setPolicy(spec.getRollbackBuilder(), random);
        }
    }

    private static void setPolicy(UpdateConfig.Builder config, Random random) {
        config.setParallelism(random.nextInt(4))
                .setFailureAction(FailureAction.forNumber(random.nextInt(3)))
                .setMaxFailureRatio(FAILURE_RATIOS[random.nextInt(FAILURE_RATIOS.length)])
                .setMonitor(SpecGenerator.seconds(random.nextInt(9)))
                .setDelay(SpecGenerator.seconds(random.nextInt(4)));
    }

    /** Publishes a port of the service for UDP too. */
    private static void addUdpPort(ServiceSpec.Builder spec, Random random) {
        List<PortConfig> ports = spec.getEndpoint().getPortsList();
        if (!ports.isEmpty() && ports.stream().allMatch(port -> port.getProtocol() == PortConfig.Protocol.TCP)) {
            PortConfig port = SpecGenerator.pickOne(ports, random);
            spec.getEndpointBuilder().addPorts(port.toBuilder().setProtocol(PortConfig.Protocol.UDP));
        }
    }

    private static void switchResolution(ServiceSpec.Builder spec) {
        if (spec.getEndpoint().getPortsCount() == 0) {
            boolean virtual = spec.getEndpoint().getMode() == EndpointSpec.ResolutionMode.VIP;
            spec.getEndpointBuilder()
                    .setMode(virtual ? EndpointSpec.ResolutionMode.DNSRR : EndpointSpec.ResolutionMode.VIP);
        }
    }
}
