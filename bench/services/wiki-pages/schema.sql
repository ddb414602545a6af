CREATE TABLE pages (slug text PRIMARY KEY, parent text REFERENCES pages);

-- Returns a page and all pages above it.
CREATE FUNCTION breadcrumbs(page text) RETURNS text[] LANGUAGE sql STABLE AS $$
  WITH RECURSIVE trail AS (
    SELECT slug, parent FROM pages WHERE slug = page
    UNION
    SELECT p.slug, p.parent FROM pages p JOIN trail ON p.slug = trail.parent
  )
  SELECT array_agg(slug) FROM trail
$$;

CREATE RECURSIVE VIEW sidebar (slug) AS
  SELECT slug FROM pages WHERE parent IS NULL
  UNION
  SELECT p.slug FROM pages p JOIN sidebar ON p.parent = sidebar.slug;
