package io.skep.provision.inventory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AutomationSectionsTest {
    @TempDir
    Path directory;

    private AutomationSections read(String sections) throws IOException {
        return InventoryReader.read(Files.writeString(
                        directory.resolve("cluster.yaml"),
                        "name: home\nhosts: [{address: oak, role: manager}]\n" + sections))
                .automation();
    }

    /** Returns the JSON of the first entry, without empty strings. */
    private static <T extends Record> Map<String, @Nullable Object> request(
            @Nullable Map<String, ApiSettings<T>> section) throws IOException {
        Map<String, @Nullable Object> json = JsonEncoder.object(
                Objects.requireNonNull(section).values().iterator().next().request());
        json.values().removeIf(""::equals);
        return json;
    }

    @Test
    void readsCredentialsAsWindowsSavesThem() throws IOException {
        Files.writeString(directory.resolve("token"), "\uFEFFhoney\r\n", StandardCharsets.UTF_16LE);
        Files.writeString(directory.resolve("key"), "\uFEFFone\r\ntwo\r\n");
        AutomationSections sections = read("""
                notifications:
                  mail: {type: SMTP, url: smtp://mail, to: a@example.com, password-file: token, delay: 5m}
                stacks:
                  blog:
                    url: ssh://git@forge/blog
                    safe: false
                    ssh-key-file: key
                    registry-logins: {forge: {username: bee, password-file: token}}
                """);
        assertThat(request(sections.notifications()))
                .isEqualTo(Map.of(
                        "Type",
                        "smtp",
                        "URL",
                        "smtp://mail",
                        "To",
                        List.of("a@example.com"),
                        "Password",
                        "honey",
                        "DelaySeconds",
                        new BigDecimal(300)));
        Map<String, @Nullable Object> stack = request(sections.stacks());
        assertThat(stack).containsEntry("NoSafe", true).containsEntry("SSHKey", "one\ntwo\n");
        assertThat(JsonView.read(Base64.getUrlDecoder().decode(new JsonView(stack).text("RegistryLogins", "forge")))
                        .texts())
                .isEqualTo(Map.of("username", "bee", "password", "honey"));
    }

    @Test
    void onlyARequestNeedsTheFiles() throws IOException {
        AutomationSections sections = read("stacks: {blog: {url: https://forge/blog, token-file: token}}");
        assertThatThrownBy(() -> request(sections.stacks()))
                .hasMessageContaining("cluster.yaml:3: failed to read token: it does not exist");
        Files.write(directory.resolve("token"), new byte[300_000]);
        assertThatThrownBy(() -> request(sections.stacks())).hasMessageContaining("limit of 256 KiB");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            notifications: {a: {type: ntfy, url: u, token: honey}}     | name that with token-file
            notifications: {a: {type: smtp, url: "smtp://a:honey@b"}}  | the url contains credentials
            notifications: {a: {type: ntfy}}                           | either url or url-file
            notifications: {a: {type: gotify}}                         | either url or url-file
            notifications: {a: {type: Discord}}                        | either url or url-file
            notifications: {a: {type: slack}}                          | either url or url-file
            notifications: {a: {type: telegram}}                       | either url or url-file
            notifications: {a: {type: sms, url: u}}                    | invalid type "sms"
            stacks: {a: {url: "https://honey@forge/blog"}}             | the url contains credentials
            stacks: {a: {url: u, interval: often}}                     | invalid interval "often"
            stacks: {a/b: {url: u}}                                    | invalid name "a/b"
            stacks: {a: {branch: main}}                                | "url" is missing
            updates: {min_age: 1d}                                     | did you mean "min-age"?
            registry: 5000                                             | expected true or false
            """)
    void namesTheLineOfAnErrorButNoSecret(String section, String message) {
        assertThatThrownBy(() -> read(section))
                .hasMessageContainingAll("cluster.yaml:3: ", message)
                .hasMessageNotContaining("honey");
    }
}
