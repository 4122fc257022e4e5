package io.skep.e2e.stack;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Draws the steps of a round from the file {@code steps}. They depend on the seed alone. */
final class ComposeSteps {
    private static final Pattern CHOICE = Pattern.compile("<<(.*?)>>");
    private static final List<List<String>> EPISODES = List.of(
            List.of("edit", "apply", "use"),
            List.of("edit", "edit", "apply", "use"),
            List.of("edit", "operate", "use", "apply"),
            List.of("operate", "use", "operate", "apply"));
    private static final int EPISODES_PER_ROUND = 4;

    private ComposeSteps() {}

    static List<String> draw(long seed) throws IOException {
        List<String> lines = Files.readAllLines(ComposeLab.DATA.resolve("steps"));
        // Unlike Random, it gives unrelated first values for consecutive seeds.
        SplittableRandom random = new SplittableRandom(seed);
        List<String> sections = new ArrayList<>(List.of("project", "install", "use"));
        for (int i = 0; i < EPISODES_PER_ROUND; i++) {
            sections.addAll(pick(random, EPISODES));
        }
        sections.add("finish");
        List<String> steps = new ArrayList<>();
        for (String section : sections) {
            List<String> candidates = lines.stream()
                    .skip(lines.indexOf("[" + section + "]") + 1L)
                    .takeWhile(line -> !line.isEmpty())
                    .toList();
            steps.add(CHOICE.matcher(pick(random, candidates))
                    .replaceAll(choice -> Matcher.quoteReplacement(
                            pick(random, List.of(choice.group(1).split(",", -1)))))
                    .replace("@N", String.valueOf(steps.size() + 1)));
        }
        return steps;
    }

    private static <T> T pick(SplittableRandom random, List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
