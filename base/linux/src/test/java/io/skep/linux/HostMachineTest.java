package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

class HostMachineTest {
    @Test
    void reportsHostMemoryNotProcessLimit() {
        var system = ManagementFactory.getPlatformMXBean(com.sun.management.OperatingSystemMXBean.class);
        assertThat(HostMachine.memoryBytes()).isPositive().isGreaterThanOrEqualTo(system.getTotalMemorySize());
    }
}
