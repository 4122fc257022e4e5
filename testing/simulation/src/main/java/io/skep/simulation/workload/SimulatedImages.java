package io.skep.simulation.workload;

import java.util.List;

/** The image names that determine how a simulated container behaves. */
public final class SimulatedImages {
    /** Starts and keeps running. */
    public static final String GOOD = "good";
    /** Always fails to start. */
    public static final String BAD = "bad";
    /** Fails after a while. */
    public static final String FLAKY = "flaky";
    /** Starts and stops slowly. */
    public static final String SLOW = "slow";
    /** Hangs while it is being prepared. */
    public static final String HANGING = "hanging";
    /** Is rejected by the node. */
    public static final String REFUSED = "refused";

    static final List<String> IMAGES = List.of(GOOD, GOOD, GOOD, BAD, FLAKY, FLAKY, SLOW, HANGING, REFUSED);

    private SimulatedImages() {}
}
