package io.skep.compose.adopt;

import io.skep.apitypes.stack.StackFiles;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.KeyTreatments;
import io.skep.compose.file.UnsetVariable;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a project's files say without the variables of the shell that started it.
 *
 * @param project has no services if the files are missing or unreadable
 * @param unset all uses of variables without a value
 * @param required the variables without which the files are invalid
 */
record DeclaredProject(ComposeProject project, Set<UnsetVariable> unset, Set<String> required) {
    /** Valid as a port, a size, a tag and a name, so that the values around it can still be compared. */
    private static final String PLACEHOLDER = "1";

    /** @param services those that have containers, whatever their profiles */
    static DeclaredProject read(ProjectSources sources, String name, List<String> services, ProjectReport report)
            throws IOException {
        if (sources.paths().isEmpty()) {
            report.differs(
                    "its Compose files are not on this host"
                            + (sources.directory().equals("/") ? "" : " in " + sources.directory())
                            + ", so the stack is made from its containers, without any configs whose content was in those files");
            return none(name);
        }
        Set<UnsetVariable> unset = new HashSet<>();
        Map<String, String> placeholders = new TreeMap<>();
        try {
            while (true) {
                Diagnostics diagnostics = new Diagnostics();
                ComposeProject project =
                        ComposeLoader.loadValidParts(sources.input(name, placeholders), services, diagnostics);
                unset.addAll(project.unsetVariables());
                int known = placeholders.size();
                for (Diagnostic error : errors(diagnostics.all())) {
                    project.unsetVariables().stream()
                            .filter(variable -> causes(variable, error))
                            .forEach(variable -> placeholders.put(variable.name(), PLACEHOLDER));
                }
                if (placeholders.size() == known) {
                    KeyTreatments.report(project.root(), diagnostics, (_, _) -> {});
                    errors(diagnostics.all())
                            .forEach(error ->
                                    report.differs("before the next skep compose up, correct " + describe(error)));
                    return new DeclaredProject(project, unset, placeholders.keySet());
                }
            }
        } catch (ComposeException e) {
            report.differs("the stack is made from its containers, because of an error in "
                    + describe(errors(e.diagnostics()).getLast()));
            return none(name);
        }
    }

    private static boolean causes(UnsetVariable variable, Diagnostic error) {
        return error.message().contains("required variable " + variable.name() + " ")
                || error.location().equals(variable.position().toString());
    }

    private static DeclaredProject none(String name) throws ComposeException {
        return new DeclaredProject(
                ComposeDocuments.load(name, "services: {}", new SavedProjectFiles("/", Map.of()), Map.of()),
                Set.of(),
                Set.of());
    }

    private static List<Diagnostic> errors(List<Diagnostic> all) {
        return all.stream().filter(Diagnostic::isError).toList();
    }

    /** A quoted value may be a password. */
    static String describe(Diagnostic error) {
        return error.location() + (error.key().isEmpty() ? "" : ", " + error.key()) + ": "
                + (error.severity() == Diagnostic.Severity.UNSUPPORTED
                        ? error.message()
                        : error.message().replaceAll("(?s) ?\".*\"", ""));
    }

    /** Returns the files to store in the cluster, without the placeholders. */
    @Nullable
    StackFiles source(String host) {
        if (!exists()) {
            return null;
        }
        StackFiles source = project.source(host);
        return source.withFiles(
                source.files().stream()
                        .filter(file -> required.isEmpty() || file.kind() != StackFiles.Kind.SHELL)
                        .toList(),
                source.omitted());
    }

    boolean exists() {
        return !project.services().isEmpty();
    }

    /** Returns the variables without a value that a part of the files uses. */
    Set<String> unsetIn(ComposeNode node) {
        Set<String> names = new TreeSet<>();
        unset.stream()
                .filter(variable -> variable.position().equals(node.position()))
                .forEach(variable -> names.add(variable.name()));
        Stream.concat(node.items().stream(), node.members().values().stream())
                .forEach(inner -> names.addAll(unsetIn(inner)));
        return names;
    }
}
