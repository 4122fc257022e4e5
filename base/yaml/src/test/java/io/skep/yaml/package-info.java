@NullMarked
package io.skep.yaml;

import org.jspecify.annotations.NullMarked;
