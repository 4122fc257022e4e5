package io.skep.daemon.hardware;

/** Detects that heat slows the CPU. The kernel, the firmware or the CPU itself may do that. */
final class CpuThrottling {
    /** Where the firmware starts. Its own flags are only in a deprecated file, whose read logs a kernel warning. */
    private static final long RASPBERRY_PI_MILLICELSIUS = 80_000;

    private static final String INTEL_COUNT = "sys/devices/system/cpu/cpu0/thermal_throttle/package_throttle_count";
    private static final String INTEL_TOTAL =
            "sys/devices/system/cpu/cpu0/thermal_throttle/package_throttle_total_time_ms";

    /** A tenth of the time between two samples. Shorter episodes are normal at turbo frequencies. */
    private static final long INTEL_MILLIS_MIN = 6_000;

    /** The temperature of a throttled CPU varies a little below its limit. */
    private static final long INTEL_MARGIN_MILLICELSIUS = 3_000;

    private final KernelDirectory root;
    private long intelTotalMillis = Long.MAX_VALUE;

    CpuThrottling(KernelDirectory root) {
        this.root = root;
    }

    /** Returns whether the CPU is throttled. To be called once a minute. */
    boolean sample(boolean raspberryPi) {
        long before = intelTotalMillis;
        intelTotalMillis = root.number(INTEL_TOTAL);
        return intelTotalMillis - before >= INTEL_MILLIS_MIN
                || (intelTotalMillis == before && isAtIntelLimit())
                || (raspberryPi && root.number("sys/class/thermal/thermal_zone0/temp") >= RASPBERRY_PI_MILLICELSIUS)
                // Fans are cooling devices too. The type is cpufreq-cpu0, or thermal-cpufreq-0 in older kernels.
                || root.list("sys/class/thermal", "cooling_device").stream()
                        .anyMatch(device -> device.text("type").contains("cpufreq") && device.number("cur_state") > 0);
    }

    /**
     * The kernel counts an episode when it starts, but adds its time only when it ends. One without a break therefore
     * shows only in the temperature.
     */
    private boolean isAtIntelLimit() {
        if (root.number(INTEL_COUNT) == 0) {
            return false;
        }
        // The degrees by which the firmware has lowered the limit.
        long offsetMillicelsius = root.list("sys/class/thermal", "cooling_device").stream()
                .filter(device -> device.text("type").equals("TCC Offset"))
                .mapToLong(device -> device.number("cur_state") * 1000)
                .sum();
        return root.list("sys/class/hwmon", "hwmon").stream()
                .filter(sensor -> sensor.text("name").equals("coretemp") && sensor.number("temp1_crit") > 0)
                .anyMatch(sensor -> sensor.number("temp1_crit") - sensor.number("temp1_input")
                        <= offsetMillicelsius + INTEL_MARGIN_MILLICELSIUS);
    }
}
