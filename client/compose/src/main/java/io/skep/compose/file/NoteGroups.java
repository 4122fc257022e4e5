package io.skep.compose.file;

import io.skep.compose.file.Diagnostic.Severity;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Formats findings so that frequent notes do not hide rare ones. Notes of one kind, which differ only in names, paths
 * and numbers, take two lines. The most frequent kind comes first, and the errors last.
 */
public final class NoteGroups {
    private static final int GROUP_SIZE_MIN = 3;
    private static final int SAME_SHOWN_MAX = 12;
    private static final Pattern NAME = Pattern.compile("[/_0-9]|[.:-]\\w|^[A-Z]+$");
    private static final Pattern SERVICE_KEY = Pattern.compile("^services\\.([^.]+).*");

    private NoteGroups() {}

    public static List<String> lines(List<Diagnostic> findings) {
        Map<String, List<Diagnostic>> kinds = findings.stream()
                .filter(finding -> finding.severity() == Severity.NOTE)
                .collect(Collectors.groupingBy(NoteGroups::kind, LinkedHashMap::new, Collectors.toList()));
        List<String> lines = new ArrayList<>();
        kinds.values().stream()
                .filter(notes -> notes.size() >= GROUP_SIZE_MIN)
                .sorted(Comparator.comparingInt(notes -> -notes.size()))
                .forEach(notes -> {
                    lines.add(notes.getFirst().toString());
                    lines.add("  likewise " + others(notes));
                });
        findings.stream()
                .filter(finding -> finding.severity() != Severity.NOTE
                        || kinds.getOrDefault(kind(finding), List.of()).size() < GROUP_SIZE_MIN)
                .forEach(finding -> lines.add(finding.toString()));
        return lines;
    }

    private static String kind(Diagnostic note) {
        String subject = subject(note);
        return Stream.of(words(note))
                .map(word -> word.equals(subject) || NAME.matcher(word).find() ? "*" : word)
                .collect(Collectors.joining(" "));
    }

    /**
     * Lists the remaining notes by the words in which each differs from the first. Only exact repetitions are omitted.
     */
    private static String others(List<Diagnostic> notes) {
        Diagnostic first = notes.getFirst();
        String[] pattern = words(first);
        List<String> others = new ArrayList<>();
        int omitted = 0;
        for (Diagnostic note : notes.subList(1, notes.size())) {
            String[] words = words(note);
            String differences = IntStream.range(0, words.length)
                    .filter(i -> !words[i].equals(pattern[i]))
                    .mapToObj(i -> words[i].replaceFirst("[,;]$", ""))
                    .collect(Collectors.joining(" "));
            boolean sameKey = lastPart(note.key()).equals(lastPart(first.key()));
            String place = (sameKey ? subject(note) : note.key().replaceFirst("^services\\.", ""));
            if (differences.isEmpty() && others.size() >= SAME_SHOWN_MAX) {
                omitted++;
            } else {
                others.add(place + (differences.isEmpty() ? "" : " (" + differences + ")"));
            }
        }
        return others.stream().distinct().collect(Collectors.joining(", "))
                + (omitted > 0 ? " and " + omitted + " more" : "");
    }

    /** Returns the service of a note, or else its key or location. */
    private static String subject(Diagnostic note) {
        return note.key().isEmpty()
                ? note.location()
                : SERVICE_KEY.matcher(note.key()).replaceFirst("$1");
    }

    private static String lastPart(String key) {
        return key.substring(key.lastIndexOf('.') + 1);
    }

    private static String[] words(Diagnostic note) {
        return note.message().split(" ", -1);
    }
}
