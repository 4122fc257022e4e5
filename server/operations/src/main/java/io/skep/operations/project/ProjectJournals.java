package io.skep.operations.project;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.apitypes.ApiException;
import io.skep.certs.PrivateFiles;
import io.skep.common.container.ProjectMember;
import io.skep.engine.Engine;
import io.skep.engine.gate.HeldData;
import io.skep.linux.AtomicFiles;
import io.skep.wire.ProjectJournal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files that say what this node has to finish for each project. They may have a recipe, so only root reads them.
 */
public final class ProjectJournals {
    private static final Logger LOG = LoggerFactory.getLogger(ProjectJournals.class);

    private final Engine engine;
    private final Path directory;

    public ProjectJournals(Engine engine) {
        this.engine = engine;
        this.directory = engine.settings().dataRoot().resolve("engine/project-journals");
    }

    private Path file(String project) {
        if (!ProjectMember.isName(project)) {
            throw new ApiException(400, "invalid project name; see \"skep app ls\"");
        }
        return directory.resolve(project + ".pb");
    }

    ProjectJournal read(String project) throws IOException {
        return Files.exists(file(project))
                ? ProjectJournal.parseFrom(Files.readAllBytes(file(project)))
                : ProjectJournal.getDefaultInstance();
    }

    /** Returns the backup or restore point that a project has come from, or is being replaced with. */
    public Optional<String> restoredFrom(String project) throws IOException {
        ProjectJournal journal = read(project);
        return Optional.of(journal.getOrder().getSnapshot())
                .filter(snapshot -> !snapshot.isEmpty() && journal.getPhase() != ProjectJournal.Phase.DOWNLOADING);
    }

    public boolean isUnfinished(String project) throws IOException {
        return read(project).getPhase() != ProjectJournal.Phase.DONE;
    }

    void write(String project, ProjectJournal journal) throws IOException {
        PrivateFiles.createDirectory(directory);
        PrivateFiles.write(file(project), journal.toByteArray(), PrivateFiles.Readers.OWNER);
    }

    List<String> unfinished() {
        List<String> projects = new ArrayList<>();
        for (String name : Objects.requireNonNullElse(directory.toFile().list(), new String[0])) {
            String project = name.replaceFirst("\\.pb$", "");
            try {
                if (!project.equals(name) && read(project).getPhase() != ProjectJournal.Phase.DONE) {
                    projects.add(project);
                }
            } catch (IOException e) {
                LOG.error(
                        "backup: failed to read the journal of project {}; restore it again: {}",
                        project,
                        e.getMessage());
            }
        }
        return projects;
    }

    static void deleteStaged(ProjectJournal journal) throws IOException {
        for (ProjectJournal.Staged staged : journal.getStagedList()) {
            AtomicFiles.deleteTree(Path.of(staged.getDirectory()));
        }
    }

    /** Ends a failed restore where it is, and lets a project start that may have another node. */
    public void giveUp(String project) throws IOException {
        HeldData holds = engine.containers().holds();
        boolean moving =
                holds.move(project).isPresent() || engine.containers().homes().mustWait(project);
        if (moving) {
            holds.setMove(project, "", List.of());
            engine.containers().homes().confirm(project);
        }
        if (!holds.has(project)) {
            if (moving) {
                return;
            }
            throw new ApiException(404, "nothing holds project " + project + " on this node; run this on its node");
        } else if (ProjectInstaller.isRunning(project)) {
            throw new ApiException(409, "the restore of project " + project + " is still running; wait for it");
        }
        try {
            deleteStaged(read(project));
        } catch (InvalidProtocolBufferException e) {
            LOG.warn("backup: ignoring the damaged journal of project {}: {}", project, e.getMessage());
        }
        AtomicFiles.delete(file(project));
        engine.containers().holds().release(project);
    }
}
