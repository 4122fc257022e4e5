package io.skep.control;

import java.util.List;

/**
 * An answer in words to the question why something of the cluster is as it is.
 *
 * @param kind {@code service}, {@code task} or {@code node}
 * @param summary one sentence on how it stands
 * @param findings what there is to say beside that, what matters most first
 */
public record Explanation(String kind, String id, String name, String summary, List<Finding> findings) {
    public Explanation {
        findings = List.copyOf(findings);
    }

    /**
     * One thing that is so for all of its subjects.
     *
     * @param subjects the first of the tasks or services it is about
     * @param more how many it is about besides
     * @param text says what is so
     * @param places why nodes do not take them
     * @param hints ways out, the nearest first
     */
    public record Finding(List<String> subjects, int more, String text, List<Place> places, List<Hint> hints) {
        public Finding {
            subjects = List.copyOf(subjects);
            places = List.copyOf(places);
            hints = List.copyOf(hints);
        }
    }

    /**
     * Why nodes do not take something.
     *
     * @param names the first of those for which it is the same
     * @param more how many there are besides
     */
    public record Place(List<String> names, int more, List<String> reasons) {
        public Place {
            names = List.copyOf(names);
            reasons = List.copyOf(reasons);
        }
    }

    /**
     * A way out.
     *
     * @param text what it does
     * @param command how, as one types it in a shell, or empty
     */
    public record Hint(String text, String command) {}
}
