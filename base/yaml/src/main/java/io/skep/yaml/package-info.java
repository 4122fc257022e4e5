/** Reads YAML files into values that know their file and line. */
@NullMarked
package io.skep.yaml;

import org.jspecify.annotations.NullMarked;
