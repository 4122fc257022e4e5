package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.control.model.CommandException;
import io.skep.wire.Annotations;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ServiceTemplateValidatorTest {
    private static ServiceSpec spec(ContainerSpec.Builder container) {
        return ServiceSpec.newBuilder()
                .setAnnotations(Annotations.newBuilder().setName("web").putLabels("tier", "front"))
                .setTask(TaskSpec.newBuilder().setContainer(container))
                .build();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "plain",
                "ON={{.Node.Hostname}}-{{.Task.Slot}}",
                "ID={{slice .Task.ID 20}} {{.Service.Labels.tier}}",
                "URL={{urlquery .Service.Name}}",
            })
    void acceptsValidTemplates(String variable) {
        assertThatCode(() -> ServiceTemplateValidator.check(
                        spec(ContainerSpec.newBuilder().addEnv(variable))))
                .doesNotThrowAnyException();
    }

    @Test
    void rejectsInvalidTemplateInAnyField() {
        assertRefused(ContainerSpec.newBuilder().addEnv("ON={{.Node.HostName}}"), "env", "field HostName");
        assertRefused(ContainerSpec.newBuilder().addEnv("ON={{.Node"), "env", "unclosed action");
        assertRefused(ContainerSpec.newBuilder().setHostname("{{.Name}}"), "hostname", "field Name");
        Mount.Builder mount = Mount.newBuilder();
        assertRefused(
                ContainerSpec.newBuilder().addMounts(mount.setSource("{{.Bad}}")), "mounts", "evaluate field Bad");
        assertRefused(
                ContainerSpec.newBuilder()
                        .addMounts(mount.setSource("v")
                                .setVolumeOptions(
                                        Mount.VolumeOptions.newBuilder().putLabels("a", "{{bad}}"))),
                "mounts",
                "function \"bad\" not defined");
    }

    /** The error at the end of each template is reached only if all the work before it is done. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "{{range 999999}}{{range 999999}}{{end}}{{end}}",
                "{{$x := `ab`}}{{range 100}}{{$x = print $x $x}}{{end}}",
                "{{printf `%9000000s` `a`}}"
            })
    void expensiveTemplatesAreOnlyParsed(String expensive) {
        assertThatCode(() -> ServiceTemplateValidator.check(
                        spec(ContainerSpec.newBuilder().addEnv("A=" + expensive + "{{.Bad}}"))))
                .doesNotThrowAnyException();
        assertRefused(
                ContainerSpec.newBuilder().addEnv("A=" + expensive).addEnv("B={{.Node"), "env", "unclosed action");
    }

    @Test
    void rejectsAResultThatWouldExhaustTheHeap() {
        assertRefused(ContainerSpec.newBuilder().addEnv("A={{printf `%2000000000s` `a`}}"), "env", "size limit");
    }

    private static void assertRefused(ContainerSpec.Builder container, String what, String reason) {
        assertThatThrownBy(() -> ServiceTemplateValidator.check(spec(container)))
                .isInstanceOfSatisfying(
                        CommandException.class,
                        refusal -> assertThat(refusal.code()).isEqualTo(CommandException.Code.INVALID_ARGUMENT))
                .hasMessageContaining("expanding " + what + " failed: ")
                .hasMessageContaining(reason);
    }
}
