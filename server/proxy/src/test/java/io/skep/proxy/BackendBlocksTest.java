package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.network.service.ProxyBackend;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class BackendBlocksTest {
    @Test
    void keepsBlocksAcrossRestartsAndDoesNotReuseAFreedOne() {
        BackendBlocks blocks = new BackendBlocks();
        var _ = blocks.assign(new TreeMap<>(Map.of("a", 80, "b", 80, "c", 80)));
        var _ = blocks.assign(Map.of("b", 80));

        assertThat(BackendBlocks.parse(blocks.format()).assign(Map.of("b", 81, "d", 80)))
                .isEqualTo(Map.of("b", new ProxyBackend(1, 81), "d", new ProxyBackend(3, 80)));
    }

    @Test
    void neverSharesABlock() {
        Map<String, Integer> ports = new HashMap<>();
        IntStream.rangeClosed(0, ProxyBackend.BLOCKS).forEach(i -> ports.put("s" + i, 80));

        assertThat(new BackendBlocks().assign(ports).values())
                .hasSize(ProxyBackend.BLOCKS)
                .doesNotHaveDuplicates()
                .allMatch(backend -> ProxyBackend.RANGE.contains(backend.address()));
    }
}
