package io.skep.engine.container;

import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Generates names for unnamed containers from an adjective, a beekeeping term and a number, such as
 * {@code calm_comb42}.
 */
final class ContainerNameGenerator {
    private static final List<String> ADJECTIVES = List.of(
            "amber", "bold", "brave", "bright", "busy", "calm", "clever", "curious", "dancing", "eager", "early",
            "fair", "gentle", "gilded", "glad", "golden", "happy", "honest", "humming", "keen", "kind", "lively",
            "loyal", "lucky", "mellow", "merry", "mild", "neat", "nimble", "noble", "patient", "proud", "quick",
            "quiet", "ready", "silent", "steady", "sunny", "sweet", "swift", "tender", "tidy", "warm", "wise");
    private static final List<String> NOUNS = List.of(
            "acacia",
            "alder",
            "apiary",
            "aster",
            "balm",
            "basil",
            "bloom",
            "borage",
            "brood",
            "bumble",
            "chive",
            "clover",
            "colony",
            "comb",
            "crocus",
            "daisy",
            "drone",
            "fennel",
            "field",
            "flower",
            "forager",
            "garden",
            "hazel",
            "heather",
            "hive",
            "honey",
            "ivy",
            "lavender",
            "linden",
            "maple",
            "meadow",
            "mint",
            "nectar",
            "orchard",
            "petal",
            "phacelia",
            "pollen",
            "poppy",
            "queen",
            "rose",
            "sage",
            "skep",
            "smoker",
            "swarm",
            "thyme",
            "tulip",
            "violet",
            "wax",
            "willow",
            "wing");
    private static final int NUMBERS = 1000;

    private ContainerNameGenerator() {}

    static String random(RandomGenerator random) {
        return ADJECTIVES.get(random.nextInt(ADJECTIVES.size())) + "_" + NOUNS.get(random.nextInt(NOUNS.size()))
                + random.nextInt(NUMBERS);
    }
}
