package io.skep.network.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class StickyRulesTest {
    @Test
    void aNewTaskTakesItsShareAndMovesNoOtherSlot() {
        InetAddress first = Subnet.address("10.0.0.5");
        InetAddress second = Subnet.address("10.0.0.6");
        InetAddress added = Subnet.address("10.0.0.7");
        Map<InetAddress, Integer> shares = new HashMap<>();
        for (int slot = 0; slot < ProxyBackend.SLOTS; slot++) {
            InetAddress task = StickyRules.task(slot, Set.of(first, second, added));
            assertThat(task).isIn(added, StickyRules.task(slot, Set.of(first, second)));
            shares.merge(task, 1, Integer::sum);
        }
        assertThat(shares.values()).hasSize(3).allMatch(share -> share > ProxyBackend.SLOTS / 5);
    }
}
