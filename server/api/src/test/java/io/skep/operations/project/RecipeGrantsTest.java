package io.skep.operations.project;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.api.json.RecipeJson;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a standby makes of the recipes of a project that was approved with only its own directory. */
class RecipeGrantsTest {
    private static final String IMAGE = "sha256:" + "b".repeat(64);

    private Path directory;
    private ProjectGrants approval;

    @BeforeEach
    void approve(@TempDir Path root) throws IOException {
        directory = Files.createDirectory(root.resolve("shop"));
        approval = new ProjectGrants("shop", RecipeGrants.toApprove(new RecipeJson(), recipe("shop", "")));
    }

    /** @param settings members of its container's {@code HostConfig}, in which DIR is its directory */
    private ProjectRecipe recipe(String project, String settings) {
        String objects = """
                {"Volumes": [], "Networks": [], "Containers": [{
                  "Id": "%s", "Name": "/shop-web-1", "Image": "%s", "State": {}, "Mounts": [], "HostConfig": {%s},
                  "Config": {"Image": "web", "Labels": {"com.docker.compose.project": "%s", "com.docker.compose.service": "web",
                    "com.docker.compose.container-number": "1"}}}]}
                """.formatted(
                "a".repeat(64), IMAGE, settings.replace('\'', '"').replace("DIR", directory.toString()), project);
        return ProjectRecipe.newBuilder()
                .setName("shop")
                .setDirectory(directory.toString())
                .setObjects(ByteString.copyFromUtf8(objects))
                .addImages(ProjectRecipe.Image.newBuilder().setId(IMAGE))
                .build();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'Binds': ['DIR/new:/new', 'shop_new:/more']",
                "'Memory': 100000000, 'CapDrop': ['ALL']",
                "'SecurityOpt': ['no-new-privileges:true']",
                "'NetworkMode': 'shop_back'}, 'NetworkSettings': {'Networks': {'shop_back': {}}"
            })
    void whatStaysInsideTheProjectNeedsNoApproval(String settings) throws IOException {
        assertThat(approval.refusal(RecipeGrants.of(new RecipeJson(), recipe("shop", settings))))
                .isNull();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'Privileged': true | privileged
            'CapAdd': ['SYS_ADMIN'] | SYS_ADMIN
            'SecurityOpt': ['seccomp=unconfined'] | seccomp=unconfined
            'MaskedPaths': [] | masked_paths
            'PidMode': 'host' | the host's pid namespace
            'NetworkMode': 'host' | the host's network namespace
            'NetworkMode': 'bank_default'}, 'NetworkSettings': {'Networks': {'bank_default': {}} | network bank_default
            'Devices': [{'PathOnHost': '/dev/sda', 'PathInContainer': '/dev/sda'}] | /dev/sda
            'Binds': ['/etc:/host:ro'] | a read-only mount of /etc
            'Binds': ['DIRping:/data'] | a writable mount of
            'Binds': ['DIR/new:/new:rshared'] | a shared propagation
            'Binds': ['bank_db:/db'] | volume bank_db
            'Mounts': [{'Type': 'bind', 'Source': '/root', 'Target': '/root'}] | a writable mount of /root
            'LogConfig': {'Type': 'syslog'} | logs with the driver syslog
            """)
    void whatReachesTheHostNeedsOne(String settings, String named) throws IOException {
        ProjectRecipe recipe = recipe("shop", settings);

        assertThat(approval.refusal(RecipeGrants.of(new RecipeJson(), recipe)))
                .contains(named, "skep app protect shop");
        assertThat(new ProjectGrants("shop", RecipeGrants.toApprove(new RecipeJson(), recipe))
                        .refusal(RecipeGrants.of(new RecipeJson(), recipe)))
                .isNull();
    }

    @Test
    void aContainerOfAnotherProjectIsInvalid() {
        assertThatThrownBy(() -> RecipeGrants.of(new RecipeJson(), recipe("bank", "")))
                .hasMessageContaining("container shop-web-1 does not belong to it");
    }

    @Test
    void aLinkMustNotLeadOutOfTheDirectory() throws IOException {
        Files.createSymbolicLink(directory.resolve("inner"), Files.createDirectory(directory.resolve("files")));
        Files.createSymbolicLink(directory.resolve("outer"), Files.createDirectory(directory.resolveSibling("bank")));

        RecipeGrants.requireRealPaths(new RecipeJson(), recipe("shop", "'Binds': ['DIR/inner:/data']"), approval);
        assertThatThrownBy(() -> RecipeGrants.requireRealPaths(
                        new RecipeJson(), recipe("shop", "'Binds': ['DIR/outer/db:/data']"), approval))
                .hasMessageContaining("leads to " + directory.resolveSibling("bank/db"));
    }
}
