package io.skep.api.reference;

import com.sun.source.doctree.AttributeTree;
import com.sun.source.doctree.DocCommentTree;
import com.sun.source.doctree.DocTree;
import com.sun.source.doctree.EndElementTree;
import com.sun.source.doctree.EntityTree;
import com.sun.source.doctree.LiteralTree;
import com.sun.source.doctree.ParamTree;
import com.sun.source.doctree.StartElementTree;
import com.sun.source.doctree.TextTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.DocTrees;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import io.skep.apitypes.ApiRoute;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/** The published routes of the module {@code api-types}, and the Javadoc of its sources as Markdown. */
final class ApiSources {
    record Text(String summary, String rest) {
        String whole() {
            return (summary + " " + rest).strip();
        }
    }

    record Operation(String id, Text text, ApiRoute<?, ?, ?> route) {}

    record Area(String title, String description, List<Operation> operations) {}

    /** By the binary name of a class, followed by {@code #member} for a constant or a record component. */
    private final Map<String, Text> texts = new TreeMap<>();

    private final DocTrees trees;

    ApiSources(Path directory) throws IOException {
        var compiler = ToolProvider.getSystemJavaCompiler();
        try (var files = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8);
                Stream<Path> paths = Files.walk(directory)) {
            List<Path> sources =
                    paths.filter(path -> path.toString().endsWith(".java")).toList();
            var task = (JavacTask)
                    compiler.getTask(null, files, null, null, null, files.getJavaFileObjectsFromPaths(sources));
            trees = DocTrees.instance(task);
            for (var unit : task.parse()) {
                for (Tree type : unit.getTypeDecls()) {
                    collect(
                            unit.getPackageName() + "." + ((ClassTree) type).getSimpleName(),
                            new TreePath(new TreePath(unit), type));
                }
            }
        }
    }

    /** Returns an area for each class that is named {@code *Routes}. */
    List<Area> areas() throws ReflectiveOperationException {
        List<Area> areas = new ArrayList<>();
        for (var entry : texts.entrySet()) {
            if (entry.getKey().matches("[\\w.]+Routes")) {
                Class<?> type = Class.forName(entry.getKey());
                List<Operation> operations = new ArrayList<>();
                for (Field field : type.getFields()) {
                    if (field.get(null) instanceof ApiRoute<?, ?, ?> route) {
                        operations.add(new Operation(operationId(field), text(type, field.getName()), route));
                    }
                }
                areas.add(new Area(
                        entry.getValue().summary().replaceFirst("\\.$", ""),
                        entry.getValue().rest(),
                        operations));
            }
        }
        return areas;
    }

    Text text(Class<?> type) {
        return texts.getOrDefault(type.getName(), new Text("", ""));
    }

    Text text(Class<?> type, String member) {
        return texts.getOrDefault(type.getName() + "#" + member, new Text("", ""));
    }

    private static String operationId(Field route) {
        StringBuilder id =
                new StringBuilder(route.getDeclaringClass().getSimpleName().replaceFirst("Routes$", ""));
        for (String word : route.getName().split("_", -1)) {
            id.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return id.toString();
    }

    private void collect(String key, TreePath path) {
        DocCommentTree comment = trees.getDocCommentTree(path);
        if (comment != null) {
            texts.put(key, new Text(markdown(comment.getFirstSentence()), markdown(comment.getBody())));
            for (DocTree tag : comment.getBlockTags()) {
                if (tag instanceof ParamTree parameter) {
                    texts.put(key + "#" + parameter.getName(), new Text(markdown(parameter.getDescription()), ""));
                }
            }
        }
        if (path.getLeaf() instanceof ClassTree type) {
            for (Tree member : type.getMembers()) {
                if (member instanceof ClassTree nested) {
                    collect(key + "$" + nested.getSimpleName(), new TreePath(path, member));
                } else if (member instanceof VariableTree field) {
                    collect(key + "#" + field.getName(), new TreePath(path, member));
                }
            }
        }
    }

    private String markdown(List<? extends DocTree> parts) {
        StringBuilder text = new StringBuilder();
        String target = "";
        for (DocTree part : parts) {
            switch (part) {
                case TextTree plain -> text.append(plain.getBody().replaceAll("\\s+", " "));
                case LiteralTree code ->
                    text.append('`')
                            .append(code.getBody().getBody().strip().replaceAll("\\s+", " "))
                            .append('`');
                case EntityTree entity -> text.append(trees.getCharacters(entity));
                case StartElementTree link
                when link.getName().contentEquals("a") -> {
                    target = markdown(((AttributeTree) link.getAttributes().getFirst()).getValue());
                    text.append('[');
                }
                case EndElementTree link when link.getName().contentEquals("a") -> text.append("](" + target + ")");
                case StartElementTree paragraph when paragraph.getName().contentEquals("p") -> text.append("\n\n");
                default -> text.append(part);
            }
        }
        return text.toString().replace(" \n", "\n").strip();
    }
}
