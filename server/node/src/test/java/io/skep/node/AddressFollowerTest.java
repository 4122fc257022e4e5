package io.skep.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.node.SwarmAddresses.Interface;
import io.skep.node.SwarmDirectory.Setup;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AddressFollowerTest {
    private static final Setup STORED = new Setup("10.0.0.5:2377", "10.0.0.5:2377", true, "", true);

    private SwarmAddresses host = new SwarmAddresses(List.of());
    private AddressFollower follower = follower("");

    private AddressFollower follower(String configured) {
        return new AddressFollower(
                configured, "", address -> host.interfaceOf(address).isPresent());
    }

    /** Gives the host these interfaces, each written as its name and its addresses. */
    private SwarmAddresses having(String... interfaces) {
        host = new SwarmAddresses(Arrays.stream(interfaces)
                .map(text -> List.of(text.split(" ")))
                .map(words -> new Interface(
                        words.getFirst(),
                        words.stream().skip(1).map(InetAddress::ofLiteral).toList()))
                .toList());
        return host;
    }

    private SwarmAddresses leasing(String lease, String addresses) {
        host = new SwarmAddresses(having(addresses).interfaces(), Set.of(InetAddress.ofLiteral(lease)), Set.of());
        return host;
    }

    private static String problem(NodeLocation location) {
        assertThat(location.problems()).hasSize(1);
        return location.problems().getFirst().text();
    }

    @Test
    void aNewLeaseIsFollowedButNoOtherInterfaceAndNoLinkLocalAddress() {
        NodeLocation start = follower.atStart(STORED, having("eth0 10.0.0.5", "wg0 10.9.0.1"));

        NodeLocation between = follower.afterChange(start, having("eth0 169.254.3.4 fd00::5", "wg0 10.9.0.1"));
        assertThat(between.advertise()).isEqualTo(start.advertise());
        assertThat(problem(between)).contains("10.0.0.5", "eth0 has no other address");

        NodeLocation moved = follower.afterChange(between, having("eth0 10.0.0.77", "wg0 10.9.0.1"));
        assertThat(moved.advertise()).hasToString("10.0.0.77:2377").isEqualTo(moved.listen());
        assertThat(moved.problems()).isEmpty();
    }

    @Test
    void aBootFollowsTheStoredInterfaceEvenIfTheLeaseComesLate() {
        Setup stored = follower.atStart(STORED, having("eth0 10.0.0.5")).setup();

        assertThat(follower("")
                        .atStart(stored, having("eth0 10.0.0.6", "wlan0 10.1.0.2"))
                        .advertise())
                .hasToString("10.0.0.6:2377");

        follower = follower("");
        NodeLocation early = follower.atStart(stored, having());
        assertThat(follower.afterChange(early, having("eth0 10.0.0.7")).advertise())
                .hasToString("10.0.0.7:2377");
    }

    @Test
    void aFloatingAddressIsNotTakenForANewLease() {
        NodeLocation start = follower.atStart(STORED, having("eth0 10.0.0.5 10.0.0.200"));

        NodeLocation lost = follower.afterChange(start, having("eth0 10.0.0.200"));

        assertThat(problem(lost)).contains("10.0.0.200", "swarm-advertise-addr");
        assertThat(follower.afterChange(lost, having("eth0 10.0.0.200 10.0.0.6"))
                        .advertise())
                .hasToString("10.0.0.6:2377");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "eth0"})
    void aFloatingAddressThatArrivesLaterIsNeverAdvertised(String configured) {
        follower = follower(configured);
        NodeLocation location = follower.atStart(STORED, having("eth0 10.0.0.5"));
        for (String state : List.of("eth0 10.0.0.5 10.0.0.200", "eth0 10.0.0.200", "eth0", "eth0 10.0.0.200")) {
            location = follower.afterChange(location, having(state));
            assertThat(location.advertise()).as(state).hasToString("10.0.0.5:2377");
        }

        assertThat(follower.afterChange(location, having("eth0 10.0.0.200 10.0.0.6"))
                        .advertise())
                .hasToString("10.0.0.6:2377");
    }

    @Test
    void aLeaseThatOverlapsTheOldOneIsFollowed() {
        NodeLocation start = follower.atStart(STORED, having("eth0 10.0.0.5"));
        NodeLocation both = follower.afterChange(start, leasing("10.0.0.6", "eth0 10.0.0.5 10.0.0.6"));

        assertThat(follower.afterChange(both, leasing("10.0.0.6", "eth0 10.0.0.6"))
                        .advertise())
                .hasToString("10.0.0.6:2377");
    }

    @Test
    void aBootDoesNotTakeAFloatingAddressForTheLease() {
        Setup stored = follower.atStart(STORED, having("eth0 10.0.0.5")).setup();
        assertThat(follower("")
                        .atStart(stored, leasing("10.0.0.6", "eth0 10.0.0.200 10.0.0.6"))
                        .advertise())
                .hasToString("10.0.0.6:2377");

        host = new SwarmAddresses(
                having("eth0 10.0.0.200").interfaces(), Set.of(), Set.of(InetAddress.ofLiteral("10.0.0.200")));
        assertThat(problem(follower("").atStart(stored, host))).contains("10.0.0.5");
    }

    @Test
    void aConfiguredAddressStaysAndAConfiguredInterfaceIsFollowed() {
        follower = follower("10.0.0.5");
        NodeLocation pinned = follower.atStart(STORED, having("eth0 10.0.0.5"));
        assertThat(problem(follower.afterChange(pinned, having("eth0 10.0.0.6"))))
                .contains("\"swarm-advertise-addr\" is \"10.0.0.5\"");

        follower = follower("eth0");
        NodeLocation named = follower.atStart(STORED, having("eth0 10.0.0.5"));
        assertThat(follower.afterChange(named, having("eth0 10.0.0.6")).advertise())
                .hasToString("10.0.0.6:2377");
    }

    @Test
    void anAddressBehindNatStaysWhileTheDataPathFollowsItsInterface() {
        Setup stored = new Setup("0.0.0.0:2377", "203.0.113.9:2377", false, "10.1.0.2", false);
        NodeLocation start = follower.atStart(stored, having("eth0 10.0.0.5", "eth1 10.1.0.2"));

        NodeLocation moved = follower.afterChange(start, having("eth0 10.0.0.6", "eth1 10.1.0.3"));

        assertThat(moved.advertise()).hasToString("203.0.113.9:2377");
        assertThat(moved.dataPath().getHostAddress()).isEqualTo("10.1.0.3");
        assertThat(moved.problems()).isEmpty();
    }
}
