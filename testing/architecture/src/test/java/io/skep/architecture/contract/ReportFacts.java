package io.skep.architecture.contract;

import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ExpressionTree;
import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import com.sun.source.util.TreePathScanner;
import com.sun.source.util.Trees;
import io.skep.api.contract.Contract;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;

/**
 * Describes the JSON of the commands that need ssh hosts, depend on the machine or are slow. The compiler finds the
 * field names in the class that builds the output, and the types of their values.
 */
final class ReportFacts extends TreePathScanner<@Nullable Void, List<String>> {
    /** The classes of each command, in any release. */
    private static final Map<String, String> WRITERS = Map.of(
            "backup verify", "backup/BackupCommand",
            "cluster adopt", "cluster/AdoptionReport",
            "cluster plan", "cluster/ClusterPlanCommand",
            "cluster status", "cluster/ClusterStatusCommand",
            "cluster test", "cluster/ClusterTestOutput",
            "doctor", "doctor/DoctorCommand doctor/DoctorFindings");

    private final Trees trees;

    private ReportFacts(Trees trees) {
        this.trees = trees;
    }

    static void addTo(Contract contract, Path tree) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        Map<Path, String> commands = new TreeMap<>();
        WRITERS.forEach((command, classes) -> Stream.of(classes.split(" "))
                .map(name -> tree.resolve("client/cli/src/main/java/io/skep/cli/" + name + ".java"))
                .filter(Files::exists)
                .forEach(file -> commands.put(file, command)));
        Map<String, List<String>> facts = new TreeMap<>();
        try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
            JavacTask task = (JavacTask) compiler.getTask(
                    null,
                    files,
                    null,
                    List.of("-proc:none"),
                    null,
                    files.getJavaFileObjectsFromPaths(commands.keySet()));
            Iterator<? extends CompilationUnitTree> units = task.parse().iterator();
            task.analyze();
            for (String command : commands.values()) {
                new ReportFacts(Trees.instance(task))
                        .scan(units.next(), facts.computeIfAbsent(command, _ -> new ArrayList<>()));
            }
        }
        facts.forEach((command, fields) -> contract.add("JSON of skep " + command, fields));
    }

    @Override
    public @Nullable Void visitMethodInvocation(MethodInvocationTree call, List<String> facts) {
        String method = call.getMethodSelect().toString();
        List<? extends ExpressionTree> arguments = call.getArguments();
        if (method.matches("Map\\.(entry|of)|\\w+\\.put")) {
            for (int i = 0; i + 1 < arguments.size(); i += 2) {
                add(arguments.get(i), arguments.get(i + 1), facts);
            }
        } else if (getCurrentPath().getParentPath().getLeaf() instanceof VariableTree list
                && list.getName().toString().endsWith("_FIELDS")) {
            // The names of a table's columns, whose values are strings too.
            arguments.forEach(name -> add(name, name, facts));
        }
        return super.visitMethodInvocation(call, facts);
    }

    private void add(ExpressionTree key, ExpressionTree value, List<String> facts) {
        if (key instanceof LiteralTree literal && literal.getValue() instanceof String name) {
            String javaType = String.valueOf(trees.getTypeMirror(new TreePath(getCurrentPath(), value)));
            String fact = name + " "
                    + javaType.replaceAll("\\w+\\.", "")
                            .replaceAll("Map<[^>]*>", "object")
                            .replaceAll("(?:List|Set)<(.*)>", "array of $1")
                            .replaceAll("\\b(int|long|Long)\\b", "integer")
                            .toLowerCase(Locale.ROOT);
            long earlier = facts.stream().filter(each -> each.startsWith(fact)).count();
            facts.add(earlier == 0 ? fact : fact + ", in " + (earlier + 1) + " objects");
        }
    }
}
