/** Reads YAML files into values that know their file and line. */
@NullMarked
package io.skep.provision.yaml;

import org.jspecify.annotations.NullMarked;
