package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the links within the manual, and the pages that messages and comments refer to. */
class ManualLinksTest {
    private static final Path DOCS = Checkout.ROOT.resolve("docs");
    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^ *```.*?^ *```");
    private static final Pattern LINK = Pattern.compile("]\\((?![a-z]+:)([^)\\s]+)\\)");
    private static final Pattern CLASS_LINK = Pattern.compile("\\{@link ([A-Z]\\w+)}");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.+)$");
    private static final Pattern PAGE = Pattern.compile("(?<![\\w/])docs/[\\w/-]+\\.md(#[\\w-]+)?");

    @Test
    void everyLinkHasATarget() {
        List<String> broken = new ArrayList<>();
        int checked = 0;
        for (Path page : pages()) {
            for (String link : links(page)) {
                checked++;
                if (!exists(link.startsWith("#") ? page : page.resolveSibling(file(link)), link)) {
                    broken.add(Checkout.ROOT.relativize(page) + ": " + link);
                }
            }
        }
        assertThat(broken).isEmpty();
        assertThat(checked).isGreaterThan(pages().size());
    }

    @Test
    void theIndexListsEveryPage() {
        Path index = DOCS.resolve("README.md");
        Set<Path> listed = new HashSet<>(Set.of(index));
        links(index).forEach(link -> listed.add(DOCS.resolve(file(link)).normalize()));
        assertThat(Checkout.files(DOCS, ".md")).isSubsetOf(listed);
    }

    @Test
    void pagesNamedInCodeAndScriptsExist() {
        List<Path> sources = new ArrayList<>();
        for (String scripts : List.of("bin", "packaging", "testing/lib", "testing/measurements", "testing/trials")) {
            sources.addAll(Checkout.files(Checkout.ROOT.resolve(scripts), ""));
        }
        for (String module : Checkout.modules()) {
            sources.addAll(Checkout.files(Checkout.ROOT.resolve(module).resolve("src/main"), ".java"));
        }
        List<String> named = sources.stream()
                .filter(Files::isRegularFile)
                .flatMap(source -> PAGE.matcher(Checkout.read(source)).results())
                .map(match -> match.group())
                .toList();
        assertThat(named).isNotEmpty().allMatch(link -> exists(Checkout.ROOT.resolve(file(link)), link));
    }

    @Test
    void classesNamedInPackageDescriptionsExist() {
        List<Path> linked = Checkout.modules().stream()
                .flatMap(module -> Checkout.files(Checkout.ROOT.resolve(module + "/src"), "package-info.java").stream())
                .flatMap(file -> CLASS_LINK
                        .matcher(Checkout.read(file))
                        .results()
                        .map(link -> file.resolveSibling(link.group(1) + ".java")))
                .toList();
        assertThat(linked).isNotEmpty().filteredOn(Files::notExists).isEmpty();
    }

    private static List<Path> pages() {
        return Stream.concat(
                        Stream.of("README.md", "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")
                                .map(Checkout.ROOT::resolve),
                        Checkout.files(DOCS, ".md").stream())
                .toList();
    }

    private static List<String> links(Path page) {
        return LINK.matcher(prose(page)).results().map(match -> match.group(1)).toList();
    }

    private static String prose(Path page) {
        return CODE_BLOCK.matcher(Checkout.read(page)).replaceAll("");
    }

    private static String file(String link) {
        return link.split("#", 2)[0];
    }

    private static boolean exists(Path target, String link) {
        int hash = link.indexOf('#');
        return Files.exists(target)
                && (hash < 0
                        || HEADING.matcher(prose(target))
                                .results()
                                .anyMatch(heading -> anchor(heading.group(1)).equals(link.substring(hash + 1))));
    }

    /** Returns the anchor that GitHub generates for a heading. */
    private static String anchor(String heading) {
        return heading.strip()
                .toLowerCase(Locale.ROOT)
                .replaceAll("[^\\p{L}\\p{N}_ -]", "")
                .replace(' ', '-');
    }
}
