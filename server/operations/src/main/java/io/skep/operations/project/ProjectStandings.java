package io.skep.operations.project;

import com.google.protobuf.Message;
import io.skep.certs.PrivateFiles;
import io.skep.common.container.ProjectMember;
import io.skep.engine.Engine;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.periodic.ProjectCopies;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectStanding;
import io.skep.wire.ProjectStanding.Phase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The files in which this node remembers the projects that can change their node. Only root reads them. */
final class ProjectStandings {
    private final Path root;

    ProjectStandings(Engine engine) {
        this.root = engine.settings().dataRoot().resolve("engine/projects");
    }

    private Path directory(String project) throws IOException {
        if (!ProjectMember.isName(project)) {
            throw new IOException("invalid project name; see \"skep app ls\"");
        }
        return root.resolve(project + ".d");
    }

    /** Returns whether Skep has stopped or created a project's containers, and has yet to start them. */
    static boolean isAboutToStart(ProjectStanding standing) {
        return List.of(Phase.HELD, Phase.INSTALLED, Phase.RESUMING).contains(standing.getPhase());
    }

    List<String> names() {
        return Stream.of(Objects.requireNonNullElse(root.toFile().list(), new String[0]))
                .map(name -> name.replaceFirst("\\.d$", ""))
                .toList();
    }

    ProjectStanding read(String project) throws IOException {
        return ProjectStanding.parseFrom(bytes(directory(project).resolve("standing.pb")));
    }

    void write(String project, ProjectStanding standing) throws IOException {
        if (!standing.equals(read(project))) {
            write(directory(project).resolve("standing.pb"), standing);
        }
    }

    /** Returns the directory that a pass copies. */
    Path recipeDirectory(String project) throws IOException {
        return directory(project).resolve("recipe");
    }

    ProjectRecipe recipe(String project) throws IOException {
        return ProjectRecipe.parseFrom(bytes(recipeDirectory(project).resolve(ProjectCopies.RECIPE_FILE)));
    }

    /** Leaves an equal file alone, so that an idle pass writes nothing. */
    void write(ProjectRecipe recipe) throws IOException {
        if (!recipe.equals(recipe(recipe.getName()))) {
            write(recipeDirectory(recipe.getName()).resolve(ProjectCopies.RECIPE_FILE), recipe);
        }
    }

    void deleteRecipe(String project) throws IOException {
        AtomicFiles.deleteTree(recipeDirectory(project));
    }

    void delete(String project) throws IOException {
        AtomicFiles.deleteTree(directory(project));
    }

    private static byte[] bytes(Path file) throws IOException {
        return Files.exists(file) ? Files.readAllBytes(file) : new byte[0];
    }

    private void write(Path file, Message content) throws IOException {
        PrivateFiles.createDirectory(root);
        PrivateFiles.createDirectory(Objects.requireNonNull(file.getParent()));
        PrivateFiles.write(file, content.toByteArray(), PrivateFiles.Readers.OWNER);
    }
}
