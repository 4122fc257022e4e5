package io.skep.api.source;

import com.google.protobuf.ByteString;
import io.skep.api.source.VariableUsage.Use;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.stack.StackFiles;
import io.skep.common.variables.DotEnvParser.Statement;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The stored files of a stack as its operators read and replace them. Their files of variables lack the comments and
 * the variables that the stack does not use, because one {@code .env} often serves several stacks.
 *
 * <p>An operator's change keeps those hidden lines. One that the new files would use moves to a file that nothing
 * reads. So it never becomes visible, and no later deployment of the stored files passes it to a service.
 */
public final class OperatorFiles {
    private final StackFiles submitted;
    private final VariableUsage usage;

    /** By their normalized paths. */
    private final Map<String, StackFiles.File> files = new LinkedHashMap<>();

    /** The hidden lines that cannot stay in their files. */
    private final Set<ByteString> moved = new LinkedHashSet<>();

    private OperatorFiles(StackFiles submitted) {
        this.submitted = submitted;
        this.usage = new VariableUsage(submitted);
        submitted.files().forEach(file -> files.put(usage.key(file.path()), file));
    }

    /** Returns what an operator may read of stored files. */
    public static StackFiles shown(StackFiles stored) {
        VariableUsage usage = new VariableUsage(stored);
        return stored.withFiles(
                stored.files().stream()
                        .filter(file -> !hasVariables(file) || usage.of(file.path()) != Use.NONE)
                        .map(file -> hasVariables(file) ? shown(usage, file) : file)
                        .toList(),
                stored.omitted());
    }

    private static StackFiles.File shown(VariableUsage usage, StackFiles.File file) {
        if (usage.of(file.path()) == Use.CONTENT) {
            return file;
        }
        List<Statement> all = usage.statements(file);
        List<Statement> shown = all == null
                ? List.of()
                : all.stream().filter(isShown(usage, file)).toList();
        return shown.equals(all) ? file : withStatements(file, shown);
    }

    private static Predicate<Statement> isShown(VariableUsage usage, StackFiles.File file) {
        return statement -> statement.text().isBlank() || usage.includes(file.path(), statement);
    }

    /** Returns an operator's files, with the lines of the stored ones that are hidden from operators. */
    public static StackFiles merged(StackFiles stored, StackFiles submitted) {
        if (submitted.files().isEmpty()) {
            return submitted;
        }
        VariableUsage before = new VariableUsage(stored);
        OperatorFiles result = new OperatorFiles(submitted);
        if (!result.usage.isComplete()) {
            throw new ApiException(400, "the files are too large once their variables and aliases are expanded");
        }
        stored.files().stream().filter(OperatorFiles::hasVariables).forEach(file -> result.keepHidden(before, file));
        return result.build();
    }

    private void keepHidden(VariableUsage before, StackFiles.File stored) {
        String key = usage.key(stored.path());
        StackFiles.File given = files.get(key);
        Use use = before.of(stored.path());
        List<Statement> statements = before.statements(stored);
        if (use == Use.CONTENT || (given != null && given.content().equals(stored.content()))) {
            return;
        }
        if (use == Use.NONE || statements == null) {
            if (given == null && stored.kind() == StackFiles.Kind.VARIABLES && usage.of(key) == Use.NONE) {
                files.put(key, stored);
            } else {
                moved.add(stored.content().concat(ByteString.copyFromUtf8("\n")));
            }
            return;
        }
        StackFiles.File target = Objects.requireNonNullElse(given, withStatements(stored, List.of()));
        List<Statement> own = hasVariables(target) ? usage.statements(target) : null;
        Set<String> texts =
                own == null ? Set.of() : own.stream().map(Statement::text).collect(Collectors.toSet());
        Set<String> names =
                own == null ? Set.of() : own.stream().map(Statement::name).collect(Collectors.toSet());
        // The hidden lines, by the name of the variable that they precede.
        Map<String, List<Statement>> kept = new HashMap<>();
        List<Statement> pending = new ArrayList<>();
        for (Statement statement : statements) {
            boolean isOwn = !statement.name().isEmpty() && names.contains(statement.name());
            if (isShown(before, stored).test(statement) || texts.contains(statement.text())) {
                if (isOwn && !pending.isEmpty()) {
                    kept.computeIfAbsent(statement.name(), _ -> new ArrayList<>())
                            .addAll(pending);
                    pending.clear();
                }
            } else if (own == null || isOwn || usage.includes(key, statement)) {
                moved.add(ByteString.copyFromUtf8(statement.text()));
            } else {
                pending.add(statement);
            }
        }
        if (own != null && !(kept.isEmpty() && pending.isEmpty())) {
            List<Statement> all = new ArrayList<>();
            for (Statement statement : own) {
                all.addAll(Objects.requireNonNullElse(kept.remove(statement.name()), List.of()));
                all.add(statement);
            }
            all.addAll(pending);
            StackFiles.File file = withStatements(target, all);
            // Without an edit, the file also keeps its encoding, line ends and order.
            boolean unchanged = new HashSet<>(all.stream().map(Statement::text).toList())
                            .equals(statements.stream().map(Statement::text).collect(Collectors.toSet()))
                    && target.equals(shown(before, stored));
            files.put(key, unchanged ? stored : file);
        }
    }

    private StackFiles build() {
        if (!moved.isEmpty()) {
            String path = "unused.env";
            for (int number = 2; !isUnread(path); number++) {
                path = "unused-" + number + ".env";
            }
            StackFiles.File earlier = files.get(path);
            ByteString content = earlier == null || earlier.content().isEmpty()
                    ? ByteString.EMPTY
                    : earlier.content().concat(ByteString.copyFromUtf8("\n"));
            files.put(
                    path,
                    new StackFiles.File(
                            path, StackFiles.Kind.VARIABLES, 0600, content.concat(ByteString.copyFrom(moved))));
        }
        return submitted.withFiles(List.copyOf(files.values()), submitted.omitted());
    }

    private boolean isUnread(String path) {
        StackFiles.File file = files.get(path);
        return usage.of(path) == Use.NONE && (file == null || file.kind() == StackFiles.Kind.VARIABLES);
    }

    private static boolean hasVariables(StackFiles.File file) {
        return file.kind() == StackFiles.Kind.VARIABLES || file.kind() == StackFiles.Kind.SHELL;
    }

    private static StackFiles.File withStatements(StackFiles.File file, List<Statement> statements) {
        return new StackFiles.File(
                file.path(),
                file.kind(),
                file.mode(),
                ByteString.copyFromUtf8(statements.stream().map(Statement::text).collect(Collectors.joining())));
    }
}
