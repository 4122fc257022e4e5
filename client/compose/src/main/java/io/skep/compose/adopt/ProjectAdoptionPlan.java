package io.skep.compose.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.spec.StackModel;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The stacks that Compose projects become. */
public record ProjectAdoptionPlan(List<AdoptedStack> stacks, List<Finding> findings) {
    /** Plans while the containers run, and changes nothing. */
    public static ProjectAdoptionPlan of(DockerSnapshot docker, ProjectShell shell) throws IOException {
        Set<Finding> findings = new LinkedHashSet<>();
        List<AdoptedStack> stacks = new ArrayList<>();

        PortClaims ports = new PortClaims(docker);
        JsonView settings = settings(shell);
        for (Map.Entry<String, List<JsonView>> project : docker.projects().entrySet()) {
            ProjectReport report = new ProjectReport(project.getKey(), findings::add);
            Map<String, ObservedService> services = ObservedService.of(docker, settings, project.getValue());
            try {
                ProjectSources sources =
                        ProjectSources.of(shell, Collections.min(project.getValue(), ObservedService.BY_RELEVANCE));
                AdoptedStack stack = new ProjectPlanner(docker, services, sources, report).plan(ports);
                StackModel model = stack.model(AdoptedStackCheck.nodeId(docker), _ -> false, Set.of());
                for (ObservedService service : services.values()) {
                    new ContainerFileCheck(shell, service, report).run(model);
                }

                stacks.add(stack);
            } catch (ComposeException e) {
                e.diagnostics().stream()
                        .filter(Diagnostic::isError)
                        .forEach(error ->
                                report.blocker((error.key().isEmpty() ? "" : error.key() + ": ") + error.message()));
            } catch (UncheckedIOException e) {
                throw new IOException(
                        "failed to read the files of project " + project.getKey() + ": " + e.getMessage(), e);
            }
        }

        return new ProjectAdoptionPlan(stacks, List.copyOf(findings));
    }

    private static JsonView settings(ProjectShell shell) throws IOException {
        String text = shell.run("[ ! -f \"$FILE\" ] || cat \"$FILE\"\n", Map.of("FILE", "/etc/skep/daemon.json"));
        try {
            return JsonView.read(text.getBytes(StandardCharsets.ISO_8859_1));
        } catch (IOException e) {
            // Without the defaults, the containers' values are adopted as their own.
            return JsonView.EMPTY;
        }
    }
}
