package io.skep.control.deployment.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class GitUrlTest {
    @ParameterizedTest
    @CsvSource({
        "https://git.test:8443/home/shop.git, HTTPS, https://git.test:8443/home/lib",
        "http://nas:3000/home/shop.git, HTTP, http://nas:3000/home/lib",
        "ssh://git@[fd00::1]:22/home/shop/, SSH, ssh://git@[fd00::1]:22/home/lib",
        "git@git.test:home/shop.git, SSH, git@git.test:home/lib",
        "nas:/srv/shop, SSH, nas:/srv/lib",
        "file:///srv/shop, FILE, file:///srv/lib"
    })
    void parsesAndResolves(String text, GitUrl.Transport transport, String sibling) {
        GitUrl url = GitUrl.parse(text);
        assertThat(url).hasToString(text);
        assertThat(url.transport()).isEqualTo(transport);
        assertThat(url.resolve("../lib")).hasToString(sibling);
        assertThatThrownBy(() -> url.resolve("../../../lib")).hasMessageContaining("leaves the server's root");
    }

    @ParameterizedTest
    @CsvSource({
        "https://Git.Home/a, git.home, 443",
        "http://nas/a, nas, 80",
        "http://nas:3000/a, nas, 3000",
        "ssh://git@[fd00::1]:2222/a, [fd00::1], 2222",
        "git@git.home:2222/a, git.home, 22",
        "file:///srv/a, '', 0"
    })
    void namesTheServer(String text, String host, int port) {
        assertThat(GitUrl.parse(text)).extracting(GitUrl::host, GitUrl::port).containsExactly(host, port);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "/srv/shop",
                "./a:b",
                "http://user:hunter2@git.test/a",
                "git://git.test/a",
                "FILE:///a",
                "file://localhost/a",
                "ext::true",
                "-oOption:a",
                "ssh://-oOption/a",
                "git.test:-a",
                "https://git.test/a\nb",
                "https://user:hunter2@git.test/a",
                "https://git.test/a?token=hunter2"
            })
    void rejectsWithoutQuoting(String text) {
        assertThatThrownBy(() -> GitUrl.parse(text))
                .hasMessageStartingWith("invalid repository URL")
                .hasMessageNotContaining("hunter2");
    }
}
