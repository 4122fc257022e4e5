/**
 * Reads YAML files into values that know their file and line.
 *
 * <p>Start with {@link YamlReader} and {@link YamlValue}.
 */
@NullMarked
package io.skep.yaml;

import org.jspecify.annotations.NullMarked;
