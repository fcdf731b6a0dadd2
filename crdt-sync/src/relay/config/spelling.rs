//! Reads the settings whose spelling leaves no doubt: fixed words in any letter case, and numbers and booleans in quotes.
//!
//! Templates put quotes around every value, and other servers write `INFO` or `True`. The type of a setting decides how its value is
//! read, so tokens and the names of documents stay as they are.

use std::fmt;

use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, Error, IntoDeserializer, MapAccess, SeqAccess, Unexpected, Visitor,
};
use toml::Value;

/// Wraps a deserializer, and each of serde's helpers that leads to the values inside a table or a list.
pub(super) struct AnySpelling<T>(pub(super) T);

impl<'de, D: Deserializer<'de>> AnySpelling<D> {
    /// Deserializes a number or a boolean that may be written in quotes.
    ///
    /// `parse` converts a quoted text to the value that it stands for. If it can't, the error says that `expected` was
    /// expected.
    fn scalar<V: Visitor<'de>>(
        self,
        visitor: V,
        expected: &str,
        parse: impl FnOnce(&str) -> Option<Value>,
    ) -> Result<V::Value, D::Error> {
        let value = match Value::deserialize(self.0)? {
            Value::String(text) => {
                parse(text.trim()).ok_or_else(|| D::Error::invalid_type(Unexpected::Str(&text), &expected))?
            }
            other => other,
        };
        value.deserialize_any(visitor).map_err(|error| D::Error::custom(error.message()))
    }
}

macro_rules! whole_numbers {
    ($($method:ident)+) => { $(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
            self.scalar(visitor, "a whole number", |text| text.parse().ok().filter(Value::is_integer))
        }
    )+ };
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for AnySpelling<D> {
    type Error = D::Error;

    whole_numbers!(deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);
    whole_numbers!(deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64);

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.scalar(visitor, "true or false", |text| text.to_ascii_lowercase().parse().ok().map(Value::Boolean))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        words: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let text = String::deserialize(self.0)?;
        let word = words.iter().copied().find(|word| word.eq_ignore_ascii_case(&text));
        visitor.visit_enum(word.unwrap_or(&text).into_deserializer())
    }

    /// TOML has no null, so a value that is there is `Some`.
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, D::Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(AnySpelling(visitor))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(AnySpelling(visitor))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(AnySpelling(visitor))
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        f32 f64 char str string bytes byte_buf unit unit_struct tuple tuple_struct identifier ignored_any
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for AnySpelling<V> {
    type Value = V::Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(formatter)
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<V::Value, A::Error> {
        self.0.visit_map(AnySpelling(table))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<V::Value, A::Error> {
        self.0.visit_seq(AnySpelling(list))
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for AnySpelling<A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_key_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.0.next_value_seed(AnySpelling(seed))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for AnySpelling<A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_element_seed(AnySpelling(seed))
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for AnySpelling<S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<S::Value, D::Error> {
        self.0.deserialize(AnySpelling(from))
    }
}

#[cfg(test)]
mod tests {
    use crate::relay::config::{LogFormat, LogLevel, RelayConfig, TokenAlgorithm};

    #[test]
    fn fixed_words_have_any_case_and_numbers_may_be_in_quotes() {
        let text = "others = 'True'\nsockets_max = '1_024'\nmemory_bytes = '536870912'\n\
                    log = { level = 'WARN', format = 'Json' }\n\
                    limits.token.sockets_max = '5'\n\
                    signed_tokens = { algorithm = 'eddsa', key = 'Key.pem' }";
        let config = RelayConfig::parse(text).unwrap();
        assert_eq!(config.others, Some(true));
        assert_eq!(config.sockets_max, 1_024);
        assert_eq!(config.memory_bytes, Some(512 << 20));
        assert_eq!(config.log.level, LogLevel::Warn);
        assert_eq!(config.log.format, LogFormat::Json);
        assert_eq!(config.limits.token.sockets_max, 5);
        assert_eq!(config.signed_tokens.unwrap().algorithm, TokenAlgorithm::EdDSA);
    }

    #[test]
    fn tokens_and_names_keep_their_spelling() {
        let config = RelayConfig::parse("[documents.INFO]\ntokens = ['True', '1024']").unwrap();
        assert_eq!(*config.documents["INFO"].tokens, ["True", "1024"]);
    }

    #[test]
    fn another_word_is_refused_with_its_line_and_is_not_repeated() {
        for (line, expected) in [
            ("log.level = 'sesame'", "expected one of `error`"),
            ("sockets_max = 'sesame'", "expected a whole number"),
            ("sockets_max = '1.5'", "expected a whole number"),
            ("others = 'sesame'", "expected true or false"),
        ] {
            let error = RelayConfig::parse(&format!("\n{line}")).unwrap_err().to_string();
            assert!(error.starts_with("line 2: ") && error.contains(expected) && !error.contains("sesame"), "{error}");
        }
    }
}
