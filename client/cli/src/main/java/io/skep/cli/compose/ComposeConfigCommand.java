package io.skep.cli.compose;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.ProjectOutline;
import io.skep.http.JsonText;
import io.skep.yaml.YamlWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose config}: prints the merged files, or a list of their parts. */
@Command(
        name = "config",
        description = {
            "Print the merged Compose files with their variables replaced.",
            "Needs no cluster. To find the keys that a cluster does not support, run skep stack config -q."
        },
        footer = {"skep compose config", "skep compose config --services"})
final class ComposeConfigCommand extends ComposeVerb {
    enum Format {
        YAML,
        JSON
    }

    @Parameters(paramLabel = "SERVICE", description = "Service, with its dependencies (default: all)")
    private List<String> services = new ArrayList<>();

    @Option(names = "--format", paramLabel = "FORMAT", description = "Output format: yaml (default) or json")
    private Format format = Format.YAML;

    @Option(
            names = {"-o", "--output"},
            paramLabel = "FILE",
            description = "Write the merged files to this file")
    private @Nullable Path output;

    @Option(
            names = {"-q", "--quiet"},
            description = "Only check the files")
    private boolean quiet;

    @Option(names = "--services", description = "List the services")
    private boolean listsServices;

    @Option(names = "--volumes", description = "List the volumes")
    private boolean listsVolumes;

    @Option(names = "--networks", description = "List the networks")
    private boolean listsNetworks;

    @Option(names = "--profiles", description = "List the profiles")
    private boolean listsProfiles;

    @Option(names = "--images", description = "List the images")
    private boolean listsImages;

    @Option(names = "--environment", description = "List the variables that the files can use")
    private boolean listsVariables;

    @Option(names = "--no-path-resolution", description = "Leave paths relative to the project directory")
    private boolean relativePaths;

    @Option(names = "--no-consistency", description = "Do not check references, such as to volumes")
    private boolean unchecked;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    boolean concernsStack() {
        return false;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        session.allowOffline();
        ComposeProject project = session.project(services);
        String text = session.report(false, diagnostics -> {
            String rendered = render(project, unchecked ? new Diagnostics() : diagnostics);
            diagnostics.requireNoErrors();
            return rendered;
        });
        if (quiet) {
            return 0;
        }
        if (output != null) {
            Files.writeString(output, text);
        } else {
            session.terminal().out().print(text);
            session.terminal().out().flush();
        }
        return 0;
    }

    private String render(ComposeProject project, Diagnostics diagnostics) {
        ProjectOutline outline = new ProjectOutline(project, diagnostics);
        List<String> keys = outline.select(services, true);
        List<String> images = new ArrayList<>();
        for (String key : keys) {
            ComposeNode service = project.root().get("services").get(key);
            if (!service.get("image").isSet() && !service.get("build").isPresent()) {
                diagnostics.error(service.get("image"), "a service needs image or build");
            }
            images.add(
                    service.get("image").isSet()
                            ? service.get("image").text()
                            : ComposeBuilds.defaultName(project.name(), key));
        }
        Map<String, @Nullable Object> document = new ProjectDocument(project, outline, !relativePaths).of(keys);
        if (listsServices) {
            return lines(keys.stream());
        } else if (listsVolumes || listsNetworks) {
            return lines(new JsonView(document).fields(listsVolumes ? "volumes" : "networks").keySet().stream());
        } else if (listsProfiles) {
            return lines(project.profiles().stream());
        } else if (listsImages) {
            return lines(images.stream());
        } else if (listsVariables) {
            return lines(project.variables().entrySet().stream()
                    .map(each -> each.getKey() + "=" + each.getValue())
                    .sorted());
        }
        return format == Format.JSON ? JsonText.indented(document).strip() + "\n" : YamlWriter.write(document);
    }

    private static String lines(Stream<String> lines) {
        return lines.map(line -> line + "\n").collect(Collectors.joining());
    }
}
