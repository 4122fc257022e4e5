package io.skep.task.data.backup;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Makes the early stages of a dump's pipeline report their failure, which the shell hides behind the last stage's exit
 * code. {@code pipefail} would not do: older versions of dash lack it, and it fails harmless pipelines such as
 * {@code ls *.old | xargs rm}. So only pipelines that write a file are watched, and syntax that is not understood stays
 * as it is.
 */
final class DumpPipelines {
    /** The line on standard error that reports a failed stage, with its exit code. */
    static final Pattern FAILURE = Pattern.compile("skep-stage-failed:([0-9]{1,3})\n");

    private static final Pattern UNSUPPORTED = Pattern.compile("<<|\\$'|\\|&|>\\||\\[\\[|(^|[\\s;&|(])(#|case\\s)");
    private static final Pattern COMPOUND =
            Pattern.compile("\\s*($|(!|if|elif|while|until|fi|done|time)(?![\\w./-])|\\w+\\s*\\(\\))");
    private static final Pattern KEYWORDS = Pattern.compile("(\\s*(then|else|do)\\s)*");
    private static final Pattern WRITES_FILE =
            Pattern.compile("(?<![2-9>])>>?+\\s*+(?!&|/dev/)|^\\s*(tee|dd|split|zstd|gpg|age|openssl)\\s");

    /** What may precede a stage's program: a bracket, a change of directory, variables, and wrappers such as nice. */
    private static final String BEFORE_PROGRAM = "[\\s({\\\\]*(cd\\s[^;&|]+(&&|;)\\s*)?"
            + "((\\w+=\\S*|env|exec|busybox|sudo|nice|ionice|timeout|(gosu|su-exec|-u)\\s+\\S+|[-0-9]\\S*)\\s+)*+(\\S*/)?";

    /** These also exit with 1 or 2 if they find nothing. */
    private static final Pattern SEARCH =
            Pattern.compile(BEFORE_PROGRAM + "([efz]?grep|ls|find|du|diff|cmp|yes)(\\s|$)");

    /** It exits with 1 if a file has changed meanwhile. */
    private static final Pattern TAR = Pattern.compile(BEFORE_PROGRAM + "tar\\s");

    private DumpPipelines() {}

    /** Returns a command with the same effect and exit code. */
    static String watched(String command) {
        // The length bounds the depth of the recursion.
        if (command.length() > 2000 || UNSUPPORTED.matcher(command).find()) {
            return command;
        }
        StringBuilder result = new StringBuilder();
        List<String> stages = new ArrayList<>();
        int start = 0;
        int index = 0;
        while (index < command.length()) {
            String operator = operatorAt(command, index);
            if (operator.isEmpty()
                    || (operator.equals("\n") && command.substring(start, index).isBlank())) {
                index = skip(command, index, false);
                if (index < 0) {
                    return command;
                }
                continue;
            }
            stages.add(command.substring(start, index));
            index += operator.length();
            start = index;
            if (!operator.equals("|")) {
                // The author ignores the result of "a | b || true" and of a background job.
                boolean ignored = operator.equals("&")
                        || command.substring(index - operator.length()).matches("(?s)\\|\\|\\s*(true|:).*");
                result.append(ignored ? String.join("|", stages) : pipeline(stages))
                        .append(operator);
                stages.clear();
            }
        }
        stages.add(command.substring(start));
        return result + pipeline(stages);
    }

    private static String operatorAt(String command, int index) {
        if (command.startsWith(">&", index - 1)
                || command.startsWith("<&", index - 1)
                || command.startsWith("&>", index)) {
            return "";
        }
        return Stream.of("||", "&&", "|", "&", ";", "\n")
                .filter(each -> command.startsWith(each, index))
                .findFirst()
                .orElse("");
    }

    /** Returns the index after one character, quotation or bracket, or -1 if that does not end. */
    private static int skip(String command, int index, boolean quoted) {
        char first = command.charAt(index);
        if (first == '\\') {
            return index + 2;
        }
        if (first == '\'' && !quoted) {
            int end = command.indexOf('\'', index + 1);
            return end < 0 ? -1 : end + 1;
        }
        if (command.startsWith("$(", index) || command.startsWith("${", index)) {
            return skip(command, index + 1, false);
        }
        int kind = (quoted ? "`" : "`\"({").indexOf(first);
        if (kind < 0) {
            return index + 1;
        }
        int next = index + 1;
        while (next >= 0 && next < command.length()) {
            if (command.charAt(next) == "`\")}".charAt(kind)) {
                return next + 1;
            }
            next = skip(command, next, first == '"');
        }
        return -1;
    }

    private static String pipeline(List<String> stages) {
        List<String> result = new ArrayList<>(stages);
        boolean writes = false;
        for (int i = stages.size() - 2; i >= 0; i--) {
            writes |= WRITES_FILE.matcher(stages.get(i + 1)).find();
            Matcher keywords = KEYWORDS.matcher(stages.get(i));
            String prefix = keywords.lookingAt() ? keywords.group() : "";
            String stage = stages.get(i).substring(prefix.length());
            if (writes && !COMPOUND.matcher(stage).lookingAt()) {
                // 141 is SIGPIPE: a later stage has read enough.
                String harmless = SEARCH.matcher(stage).lookingAt()
                        ? "0|1|2|141"
                        : TAR.matcher(stage).lookingAt() ? "0|1|141" : "0|141";
                if (!stage.contains("$?")) {
                    result.set(
                            i,
                            prefix + " ( trap 's=$?; case $s in " + harmless
                                    + ") ;; *) echo skep-stage-failed:$s >&2;; esac' EXIT; ( " + stage
                                    + " ); exit $? ) ");
                }
            }
        }
        return String.join("|", result);
    }
}
