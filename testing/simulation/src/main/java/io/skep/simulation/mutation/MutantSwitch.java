package io.skep.simulation.mutation;

/**
 * The hook that mutated classes call at each mutation point: counts the hits and activates one mutant. Not thread-safe.
 */
public final class MutantSwitch {
    static final int NONE = -1;

    private static int active = NONE;
    private static int[] reached = new int[0];
    private static long stepsLeft = Long.MAX_VALUE;

    private MutantSwitch() {}

    /**
     * Starts a run.
     *
     * @param stepsMax the number of mutation point hits after which the run counts as an infinite loop
     * @return the live hit counters, one per mutant
     */
    static int[] begin(int mutants, int mutant, long stepsMax) {
        active = mutant;
        reached = new int[mutants];
        stepsLeft = stepsMax;
        return reached;
    }

    /** Returns whether to execute a statement, which is skipped if its mutant is active. */
    public static boolean runs(int mutant) {
        if (--stepsLeft < 0) {
            throw new AssertionError("infinite loop");
        }
        reached[mutant]++;
        return mutant != active;
    }

    /** Returns whether a conditional jump is taken. It has two mutants: the first always jumps, the second never. */
    public static boolean jumps(boolean taken, int first) {
        return taken == runs(taken ? first + 1 : first);
    }
}
