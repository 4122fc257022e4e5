@NullMarked
package io.skep.config;

import org.jspecify.annotations.NullMarked;
