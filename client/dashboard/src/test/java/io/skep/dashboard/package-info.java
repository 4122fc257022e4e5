@NullMarked
package io.skep.dashboard;

import org.jspecify.annotations.NullMarked;
