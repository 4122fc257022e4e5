package io.skep.compose.deploy;

import io.skep.common.container.CredentialMask;
import io.skep.compose.deploy.StackChange.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Hides the fields of a diff that contain a variable's value, because diffs end up in the logs of CI servers. Both
 * sides of such a field are hidden: the deployed one has the variable's earlier value, which is not known any more.
 */
public final class DiffRedactor {
    private static final String HIDDEN = "(hidden)";
    private static final Pattern COMMAND = Pattern.compile("Command|Args|Healthcheck\\.Test|Labels\\..*\\.command");
    private static final Pattern FREE_TEXT = Pattern.compile("(Env|Labels|ContainerSpec\\.Labels|LogDriver)\\..*");

    /** Commands are split into words and quoted, so only the substrings between these characters appear verbatim. */
    private static final Pattern SEPARATORS = Pattern.compile("[\\s\\p{Cntrl}\"'\\\\]+");

    /** A shorter value, such as 1, counts only as a whole word. */
    private static final int SUBSTRING_LENGTH_MIN = 4;

    private static final Set<String> SHELL_DIRECTORIES = Set.of("PWD", "OLDPWD");

    private final List<Pattern> credentials = new ArrayList<>();
    private final List<Pattern> fromFiles = new ArrayList<>();

    /**
     * Creates a redactor for one project.
     *
     * @param variables all variables of the project, and of each one that it includes
     * @param environment those of them that come from the process, and not from a file
     */
    public DiffRedactor(List<Map<String, String>> variables, Map<String, String> environment) {
        variables.forEach(each -> add(each, environment));
    }

    private void add(Map<String, String> variables, Map<String, String> environment) {
        variables.forEach((name, value) -> {
            if (CredentialMask.looksSensitive(name) && !SHELL_DIRECTORIES.contains(name)) {
                credentials.addAll(parts(value));
            } else if (!environment.containsKey(name) && !name.startsWith("COMPOSE_")) {
                fromFiles.addAll(parts(value));
            }
        });
    }

    private static List<Pattern> parts(String value) {
        return SEPARATORS
                .splitAsStream(value)
                .filter(part -> !part.isEmpty())
                .map(part -> Pattern.compile(
                        part.length() < SUBSTRING_LENGTH_MIN
                                ? "(?<!\\p{Alnum})" + Pattern.quote(part) + "(?!\\p{Alnum})"
                                : Pattern.quote(part)))
                .toList();
    }

    public Field redact(Field field) {
        String text = field.before() + "\n" + field.after();
        boolean hidden = COMMAND.matcher(field.path()).matches()
                ? CredentialMask.looksSensitive(text) || contains(text, credentials) || contains(text, fromFiles)
                : FREE_TEXT.matcher(field.path()).matches() && contains(text, credentials);
        return hidden
                ? new Field(
                        field.path(),
                        field.before().isEmpty() ? "" : HIDDEN,
                        field.after().isEmpty() ? "" : HIDDEN)
                : field;
    }

    private static boolean contains(String text, List<Pattern> values) {
        return values.stream().anyMatch(value -> value.matcher(text).find());
    }
}
