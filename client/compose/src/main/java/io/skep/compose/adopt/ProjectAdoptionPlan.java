package io.skep.compose.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.stack.StackCheckRequest;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackApi;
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
import org.jspecify.annotations.Nullable;

/**
 * The stacks that the Compose projects of a host become.
 *
 * @param check the objects of all stacks, for the dry run of a cluster that does not exist yet
 */
public record ProjectAdoptionPlan(List<AdoptedStack> stacks, List<Finding> findings, StackCheckRequest check) {
    /** Stands for the host's node, which has no ID yet. */
    private static final String FUTURE_NODE = "adopted";

    /**
     * Plans while Docker runs, and changes nothing.
     *
     * @param manager of the cluster that the host joins, if there is one
     */
    public static ProjectAdoptionPlan of(DockerSnapshot docker, ProjectShell shell, @Nullable StackApi manager)
            throws IOException {
        Set<Finding> findings = new LinkedHashSet<>();
        List<AdoptedStack> stacks = new ArrayList<>();
        AdoptedStackCheck check = new AdoptedStackCheck(docker, manager, findings::add);
        PortClaims ports = new PortClaims(docker);
        JsonView settings = settings(docker, shell);
        for (Map.Entry<String, List<JsonView>> project : docker.projects().entrySet()) {
            ProjectReport report = new ProjectReport(project.getKey(), findings::add);
            Map<String, ObservedService> services = ObservedService.of(docker, settings, project.getValue());
            try {
                ProjectSources sources =
                        ProjectSources.of(shell, Collections.min(project.getValue(), ObservedService.BY_RELEVANCE));
                AdoptedStack stack = new ProjectPlanner(docker, services, sources, report).plan(ports);
                StackModel model = stack.model(FUTURE_NODE, _ -> false, Set.of());
                for (ObservedService service : services.values()) {
                    new ContainerFileCheck(shell, service, report).run(model);
                }
                check.add(stack, model, report);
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
        StackCheckRequest request = check.finish();
        return new ProjectAdoptionPlan(stacks, List.copyOf(findings), request);
    }

    private static JsonView settings(DockerSnapshot docker, ProjectShell shell) throws IOException {
        String file = AdoptedStackCheck.nodeId(docker).isEmpty() ? "/etc/docker/daemon.json" : "/etc/skep/daemon.json";
        String text = shell.run("[ ! -f \"$FILE\" ] || cat \"$FILE\"\n", Map.of("FILE", file));
        try {
            return JsonView.read(text.getBytes(StandardCharsets.ISO_8859_1));
        } catch (IOException e) {
            // Without the defaults, the containers' values are adopted as their own.
            return JsonView.EMPTY;
        }
    }
}
