package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

final class IpAllocatorTest {
    @Test
    void allocatesLowestAddressAndReleasesIt() {
        IpAllocator pool = new IpAllocator(
                Subnet.parse("10.0.0.0/29"), Subnet.parse("10.0.0.0/29"), List.of(Subnet.address("10.0.0.1")));
        assertThat(pool.allocate()).contains(Subnet.address("10.0.0.2"));
        assertThat(pool.allocate(Subnet.address("10.0.0.4"))).isTrue();
        assertThat(pool.allocate(Subnet.address("10.0.0.4"))).isFalse();
        assertThat(pool.allocate(Subnet.address("10.0.1.4"))).isFalse();
        assertThat(pool.allocate(Subnet.address("10.0.0.7"))).isFalse();
        assertThat(pool.allocate()).contains(Subnet.address("10.0.0.3"));
        assertThat(pool.allocate()).contains(Subnet.address("10.0.0.5"));
        assertThat(pool.allocate()).contains(Subnet.address("10.0.0.6"));
        assertThat(pool.allocate()).isEqualTo(Optional.empty());
        pool.release(Subnet.address("10.0.0.3"));
        assertThat(pool.allocate()).contains(Subnet.address("10.0.0.3"));
    }

    @Test
    void allocatesFromIpRange() {
        IpAllocator pool = new IpAllocator(Subnet.parse("fd00::/64"), Subnet.parse("fd00::1:0/127"), List.of());
        assertThat(pool.allocate()).contains(Subnet.address("fd00::1:0"));
        assertThat(pool.allocate()).contains(Subnet.address("fd00::1:1"));
        assertThat(pool.allocate()).isEmpty();
        assertThat(pool.allocate(Subnet.address("fd00::9"))).isTrue();
    }
}
