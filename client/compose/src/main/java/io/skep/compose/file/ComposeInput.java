package io.skep.compose.file;

import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Everything that a project is read from.
 *
 * @param name the stack's name; empty to take it from {@code COMPOSE_PROJECT_NAME}, the files or their directory
 * @param sources the Compose files, later ones overriding earlier ones
 * @param variableFiles read instead of the project's {@code .env}, if there are any
 * @param environment variables that win over those from files
 * @param profiles the active profiles; empty to take them from {@code COMPOSE_PROFILES}
 * @param ignoredKeys keys to leave out, each as a name or as the end of a path such as {@code web.pid}
 */
public record ComposeInput(
        String name,
        List<ComposeSource> sources,
        ProjectFiles files,
        List<ComposeSource> variableFiles,
        Map<String, String> environment,
        Set<String> profiles,
        Set<String> ignoredKeys) {}
