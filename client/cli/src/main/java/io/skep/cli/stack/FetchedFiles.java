package io.skep.cli.stack;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.apitypes.stack.StackFiles;
import io.skep.certs.PrivateFiles;
import io.skep.common.text.ShellWords;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.file.ProjectFiles;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The stored files of a stack on this computer. Any of its operators may have chosen their paths. */
record FetchedFiles(StackFiles project) {
    /** Whatever leads out of the directory, or would make git run a command there. */
    private static final Pattern UNSAFE =
            Pattern.compile("(?i)(^|/)([. ]*|\\.git[. ]*|git~\\d+)(/|$)|[\\\\:\\p{Cntrl}]");

    /** Returns the paths that it has written. It replaces no file. */
    List<Path> writeTo(Path directory) throws IOException {
        if (Files.exists(directory)
                && new LocalProjectFiles(directory).kind(".") != ProjectFiles.Kind.EMPTY_DIRECTORY) {
            throw new IOException(directory + " exists and is not an empty directory; name another with --output");
        }
        PrivateFiles.createDirectory(directory);
        List<Path> written = new ArrayList<>();
        for (StackFiles.File file : project.files()) {
            Path path = directory.resolve(localPath(file.path()));
            Files.createDirectories(Objects.requireNonNull(path.toAbsolutePath().getParent()));
            PrivateFiles.write(path, file.content().toByteArray(), PrivateFiles.Readers.OWNER);
            if (path.getFileSystem().supportedFileAttributeViews().contains("unix")) {
                // The mode of a mounted file is part of its service's spec.
                Files.setAttribute(path, "unix:mode", file.mode() & 0777);
            }
            written.add(path);
        }
        return written;
    }

    private static String localPath(String path) {
        return UNSAFE.matcher(path).find() ? "outside/_" + URLEncoder.encode(path, UTF_8) : path;
    }

    List<String> warnings() {
        List<String> paths = project.files().stream().map(StackFiles.File::path).toList();
        List<String> warnings = new ArrayList<>();
        paths.stream()
                .filter(path -> !localPath(path).equals(path))
                .forEach(path -> warnings.add(path + " is outside the project, so it was written to " + localPath(path)
                        + "; move it into place"));
        List<String> missing =
                project.omitted().stream().filter(path -> !paths.contains(path)).toList();
        if (!missing.isEmpty()) {
            warnings.add(
                    "the project also uses " + String.join(", ", missing)
                            + "; secrets and mounted directories are not among the stored files. Before you deploy, copy them from the containers with skep compose cp");
        }
        return warnings;
    }

    /** Returns the command that reads the files with the options of their deployment. */
    String diffCommand(String stack) {
        List<String> words = new ArrayList<>(List.of("skep", "stack", "diff", stack));
        project.composeFiles().forEach(path -> Collections.addAll(words, "-c", localPath(path)));
        if (project.composeFiles().stream().limit(1).anyMatch(path -> path.contains("/"))) {
            Collections.addAll(words, "--project-directory", ".");
        }
        List<String> envFiles = new ArrayList<>(project.envFiles());
        for (StackFiles.File file : project.files()) {
            if (file.kind() == StackFiles.Kind.SHELL) {
                if (envFiles.isEmpty()
                        && project.files().stream()
                                .anyMatch(other -> other.path().equals(".env"))) {
                    envFiles.add(".env");
                }
                envFiles.add(file.path());
            }
        }
        envFiles.forEach(path -> Collections.addAll(words, "--env-file", localPath(path)));
        project.profiles().forEach(profile -> Collections.addAll(words, "--profile", profile));
        project.ignoredKeys().forEach(key -> Collections.addAll(words, "--ignore", key));
        return words.stream().map(ShellWords::quote).collect(Collectors.joining(" "));
    }
}
