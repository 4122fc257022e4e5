package io.skep.simulation.environment;

import java.util.LinkedHashSet;
import java.util.Set;

/** A simulated machine: its name, address, clocks, disk and processes. */
public final class SimulatedHost {
    private final String name;
    private final String address;
    public final Set<SimulatedProcess> processes = new LinkedHashSet<>();

    /** How far its wall clock is ahead of true time. */
    public long wallOffsetNanos;

    /** The value of its monotonic clock at the start of the simulation. */
    final long bootNanos;

    /** False while it has no power. */
    public boolean up = true;

    /** The extra latency of each disk write. */
    public long diskDelayNanos;

    /** True while its container runtime runs no operation and reports no exit. */
    public boolean runtimeHangs;

    /** Counts down with each task status report; the one that reaches 0 is lost with its connection. */
    public int reportsUntilLoss;

    public SimulatedHost(String name, String address, long bootNanos) {
        this.name = name;
        this.address = address;
        this.bootNanos = bootNanos;
    }

    public String name() {
        return name;
    }

    /** Returns its IP address. */
    public String address() {
        return address;
    }

    @Override
    public String toString() {
        return name;
    }
}
