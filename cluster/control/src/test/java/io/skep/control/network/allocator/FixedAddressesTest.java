package io.skep.control.network.allocator;

import static io.skep.control.NetworkModeCluster.attached;
import static io.skep.control.NetworkModeCluster.creation;
import static io.skep.control.NetworkModeCluster.labelled;
import static io.skep.control.NetworkModeCluster.on;
import static io.skep.control.NetworkModeCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.NetworkModeCluster;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.wire.GlobalService;
import io.skep.wire.IPAMConfig;
import io.skep.wire.NetworkSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReplicatedService;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The network hands out 10.9.0.0/29, where .1 is the gateway and .2 is reserved. */
final class FixedAddressesTest {
    private final NetworkModeCluster services = new NetworkModeCluster();
    private final TestCluster cluster = services.cluster;

    FixedAddressesTest() {
        NetworkSpec.Builder network = network("net", "10.9.0.2").setIpv6Enabled(true);
        network.getIpamBuilder().addConfigsBuilder().setSubnet("10.9.0.0/24").setRange("10.9.0.0/29");
        network.getIpamBuilder().addConfigsBuilder().setSubnet("fd00:9::/64").setFamily(IPAMConfig.AddressFamily.IPV6);
        services.run(creation(network));
        cluster.invariant = state -> assertThat(state.tasks().values().stream()
                        .filter(task -> !TaskStates.isTerminal(task))
                        .flatMap(task -> addresses(task).stream()))
                .doesNotHaveDuplicates();
    }

    private static NetworkSpec.Builder network(String name, String reserved) {
        return NetworkSpec.newBuilder()
                .setAnnotations(ControlFixtures.name(name).putLabels(SkepLabel.RESERVED.key(), reserved));
    }

    private static ServiceSpec.Builder fixed(String name, String addresses) {
        return labelled(attached(spec(name), "net"), SkepLabel.ADDRESSES.key(), addresses);
    }

    private static List<String> addresses(Task task) {
        return task.getNetworksList().stream()
                .flatMap(each -> each.getAddressesList().stream())
                .toList();
    }

    private void assertAddresses(String... expected) {
        services.settle();
        assertThat(addresses(services.task("dns"))).containsExactly(expected);
    }

    @Test
    void taskKeepsItsAddressesThroughAnUpdateACrashAndTheLossOfItsNode() {
        String[] both = {"10.9.0.200/24", "fd00:9::53/64"};
        services.create(fixed("dns", "net=10.9.0.200,net=fd00:9::53"));
        assertAddresses(both);

        services.updateStartFirst("dns");
        assertThat(services.why("dns")).contains("waiting for the previous task with address 10.9.0.200 to stop");
        cluster.changeLeader();
        assertAddresses(both);

        cluster.report(services.task("dns").getId(), TaskState.FAILED);
        assertAddresses(both);

        String lost = services.task("dns").getNodeId();
        cluster.setNodeState(lost, NodeStatus.State.DOWN);
        assertAddresses(both);
        cluster.changeLeader();
        cluster.setNodeState(lost, NodeStatus.State.READY);
        assertAddresses(both);

        services.updateStartFirst("dns");
        cluster.setNodeState(
                cluster.tasks(task -> task.getStatus().getState() == TaskState.RUNNING)
                        .getFirst()
                        .getNodeId(),
                NodeStatus.State.DOWN);
        assertAddresses(both);
    }

    @Test
    void nothingElseGetsAReservedOrFixedAddressEvenIfThePoolIsExhausted() {
        services.create(fixed("idle", "net=10.9.0.3").setReplicated(ReplicatedService.getDefaultInstance()));
        cluster.changeLeader();
        services.create(on("a", attached(ControlFixtures.spec("web", 9), "net")));

        assertThat(services.why("web")).contains("no free address in network net");
        assertThat(cluster.state().nodes().values().toString()
                        + cluster.state().tasks().values()
                        + services.service("idle").getEndpoint())
                .doesNotContain("10.9.0.2/", "10.9.0.3/");
    }

    @Test
    void recreatedServiceWaitsForTheAddressOfTheRemovedOne() {
        services.create(fixed("dns", "net=10.9.0.2"));
        cluster.remove(services.service("dns").getId());
        services.create(fixed("dns", "net=10.9.0.2"));

        assertThat(addresses(services.task("dns"))).startsWith("10.9.0.2/24").hasSize(2);
    }

    @Test
    void rejectsAddressesThatATaskCannotGet() {
        services.create(fixed("dns", "net=10.9.0.200"), attached(spec("web"), "net"));
        String vip =
                services.service("web").getEndpoint().getVirtualIps(0).getAddr().replace("/24", "");
        String ofTask = addresses(services.task("web")).getFirst().replace("/24", "");

        assertThat(cluster.rejection(services.change(
                        "dns", spec -> spec.getReplicatedBuilder().setReplicas(2))))
                .contains("only one task can have an address");
        assertThat(services.rejection(fixed("x", "net=10.9.0.9").setGlobal(GlobalService.getDefaultInstance())))
                .contains("only one task");
        assertThat(services.rejection(fixed("x", "net=10.8.0.9")))
                .contains("is outside network net (10.9.0.0/24, fd00:9::/64)");
        assertThat(services.rejection(fixed("x", "net=10.9.0.1"))).contains("is the gateway");
        assertThat(services.rejection(fixed("x", "other=10.9.0.9"))).contains("not attached to a network named other");
        assertThat(services.rejection(fixed("x", "net=10.9.0.8,net=10.9.0.9"))).contains("several addresses");
        assertThat(services.rejection(fixed("x", "net=10.9.0.200"))).contains("in use by another service");
        assertThat(services.rejection(fixed("x", "net=" + vip))).contains("as its virtual IP");
        assertThat(services.rejection(fixed("x", "net=" + ofTask))).contains("in use by another task");
        assertThat(cluster.rejection(creation(network("bad", "10.9.0.1,x")))).contains("invalid IP address \"x\"");
        services.update("web", spec -> labelled(spec, SkepLabel.ADDRESSES.key(), "net=" + ofTask));
    }
}
