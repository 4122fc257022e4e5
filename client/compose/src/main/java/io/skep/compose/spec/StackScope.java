package io.skep.compose.spec;

import io.skep.common.label.StackLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import java.io.IOException;
import java.util.Map;

/** The project under conversion, and the names and labels that its objects get in the cluster. */
record StackScope(ComposeProject project, DeployedStack deployed, Diagnostics diagnostics) {
    /** Compose allows dots, which the names of services and networks cannot have. */
    String serviceName(String key) {
        return project.name() + "_" + key.replace('.', '-');
    }

    /**
     * Notes something that needs no decision. Repeated at each deploy it would hide the notes that do, so it is dropped
     * once its service, or for other keys the stack, is deployed.
     */
    void remark(ComposeNode node, String message) {
        boolean known = !deployed.specs().isEmpty()
                && project.services().entrySet().stream()
                        .filter(each ->
                                (node.path() + ".").startsWith(each.getValue().path() + "."))
                        .allMatch(each -> deployed.specs().containsKey(serviceName(each.getKey())));
        if (!known) {
            diagnostics.note(node, message);
        }
    }

    /** Notes what a path becomes, unless the stack already uses that volume or config. */
    void noteNewObject(ComposeNode node, String name, String message) {
        if (deployed.mounts().noneMatch(mount -> mount.text("Source").equals(name))
                && deployed.configs()
                        .noneMatch(config -> config.text("ConfigName").equals(name))) {
            diagnostics.note(node, message);
        }
    }

    /** Returns the name of a network, volume, secret or config. */
    String name(String section, String key) {
        ComposeNode object = project.root().get(section).get(key);
        if (object.get("name").isSet()) {
            return object.get("name").text();
        }
        if (object.get("external").flag()) {
            return key;
        }
        return section.equals("networks") ? serviceName(key) : project.name() + "_" + key;
    }

    /** Returns a top-level object, and reports an error at the reference if it is not declared. */
    ComposeNode declared(String section, String key, ComposeNode reference) {
        ComposeNode object = project.root().get(section).get(key);
        if (!object.isPresent()) {
            diagnostics.error(reference, "\"" + key + "\" is not declared; add it under the top-level key " + section);
        }
        return object;
    }

    /** Returns whether an object is external, and notes the keys that then have no effect. */
    boolean isExternal(ComposeNode object) {
        if (!object.get("external").flag()) {
            return false;
        }
        object.members().forEach((key, value) -> {
            if (!key.equals("external") && !key.equals("name")) {
                remark(value, "has no effect on an external object");
            }
        });
        return true;
    }

    Map<String, String> labels(ComposeNode given) {
        Map<String, String> labels = given.pairs();
        labels.put(StackLabels.NAMESPACE, project.name());
        return labels;
    }

    /** Returns whether a required key has a value, and reports it otherwise. */
    boolean require(ComposeNode node) {
        if (!node.isSet()) {
            diagnostics.error(node, "the key is missing or empty");
        }
        return node.isSet();
    }

    /** Reads a file that may not be empty. After an error, the result is empty. */
    byte[] read(ComposeNode origin, String path, int bytesMax, boolean secret) {
        try {
            byte[] content = secret
                    ? project.files().readDecrypted(path)
                    : project.files().read(path);
            if (content.length > 0 && content.length <= bytesMax) {
                if (!secret) {
                    project.inputs().addConfig(path, content);
                }
                return content;
            }
            diagnostics.error(
                    origin,
                    project.files().describe(path) + (content.length == 0 ? " is empty" : " is too large")
                            + "; the cluster stores 1 to " + bytesMax
                            + " bytes. Keep other files in a volume or an image");
        } catch (IOException e) {
            diagnostics.error(origin, String.valueOf(e.getMessage()));
        }
        return new byte[0];
    }
}
