package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

class MachineTest {
    @Test
    void theMemoryIsThatOfTheMachineAndNotWhatAProcessMayUse() {
        var system = ManagementFactory.getPlatformMXBean(com.sun.management.OperatingSystemMXBean.class);
        assertThat(Machine.memoryBytes()).isPositive().isGreaterThanOrEqualTo(system.getTotalMemorySize());
    }
}
